"""A small incident."""

from __future__ import annotations

SYMPTOM = "Writes <b>stall</b>."
CHART = """  chart: {wait: p1, title: "p1's </script> wait"}\n"""
INCIDENT = f"""
lab: v2
name: stall
incident:
  symptom: {SYMPTOM}
  cause: The broker pauses.
  metric: None
  fix: Shorten the pause.
{CHART}
duration: 5s
cluster: {{brokers: 1, controllers: 1, topics: {{orders: {{partitions: 1}}}}}}
clients: {{p1: {{produce: orders, rate: 5/s}}}}
steps: [{{id: stall, at: 1s, pause: b1, for: 3s}}]
expect: [{{id: prompt, finally: delay(p1) < 1s, verdict: violated}}]
variants: {{fix: {{patch: {{steps: {{stall: {{for: 500ms}}}}}}, verdicts: {{prompt: holds}}}}}}
"""
