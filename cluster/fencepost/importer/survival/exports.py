"""The findings as JSON, as a reassignment plan, and as a section of the report."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from math import ceil
from typing import Any

from fencepost.analysis.report import RunResult, TopicResult
from fencepost.analysis.report.html.page import Section
from fencepost.analysis.report.result import RESULT_FIELDS
from fencepost.importer.survival import unknowns
from fencepost.importer.survival.summary import Summary
from fencepost.scenario.run.survival.classes import INTERNAL_TOPICS
from fencepost.scenario.run.survival.findings import Finding, SurvivalResults
from fencepost.scenario.run.survival.matrix import Column
from fencepost.scenario.run.survival.observation import EFFECTS, Impact, worst


def run_json(results: SurvivalResults, result: RunResult, column: Column) -> dict[str, Any]:
    """Return a run's JSON with every real topic. Only a simulated topic has counts of records."""
    measured = {counts.topic: counts for counts in result.topics}
    rows = {name: RESULT_FIELDS.object_of(counts) for name, counts in measured.items()}
    for name, impact in column.topics.items():
        if name in INTERNAL_TOPICS:
            continue
        is_inferred = not results.cluster.topics[name].is_simulated or name not in rows or impact.is_out_of_sync
        row = _inferred(name, impact, measured.get(name)) if is_inferred else rows[name]
        partitions = list(column.harmed.get(name, ()))
        rows[name] = row | {"effect": impact.effect, "harmed_partitions": partitions, "inferred": is_inferred}
    return result.to_json() | {"topics": list(rows.values())}


def _inferred(name: str, impact: Impact, measured: TopicResult | None) -> dict[str, Any]:
    """Records are counted only in a topic that was simulated. Its other partitions may lose records as well."""
    row = TopicResult(
        name,
        writable=not (impact.unwritable_s or impact.stays_unwritable or impact.is_unknown),
        readable=not (impact.unreadable_s or impact.stays_unreadable or impact.is_unknown),
        unwritable_s=impact.unwritable_s,
        unreadable_s=impact.unreadable_s,
        acked=0,
        lost=None,
        unwritable_until_healed=impact.stays_unwritable,
        unreadable_until_healed=impact.stays_unreadable,
        unwritable_is_lower_bound=impact.is_lower_bound,
        unreadable_is_lower_bound=impact.is_lower_bound and impact.unreadable_s > 0,
    )
    if measured is None:
        return RESULT_FIELDS.object_of(row) | {"acked": None}
    lost = (measured.lost or None) if impact.loses_records or impact.is_unknown else 0
    return RESULT_FIELDS.object_of(row) | {"acked": measured.acked, "lost": lost}


def findings_json(results: SurvivalResults, findings: Sequence[Finding]) -> dict[str, Any]:
    """Return the findings, and the effect of each failure on each topic."""
    return {
        "findings": [
            {
                "effect": finding.effect,
                "cause": finding.cause.code,
                "topics": finding.topics,
                "configs": {
                    name: {"min.insync.replicas": fix.min_isr} for name, fix in finding.fixes.items() if fix.min_isr
                },
                "uncured": finding.unfixed,
                "unknown": unknowns.of_finding(results, finding),
            }
            for finding in findings
        ],
        "failures": {column.name: {"kind": column.kind, "variant": column.variant} for column in results.columns},
        "not_run": results.missing,
        "without_quorum": results.without_quorum,
        "loss_settings": results.loss_settings(),
        "assumptions": results.cluster.imported.assumptions,
        "not_understood": results.cluster.imported.not_understood,
        "topics": {
            name: {column.name: column.topics[name].effect for column in results.columns}
            for name in results.cluster.topics
        },
        "unknown": results.cluster.imported.unknown,
    }


def reassignment_json(results: SurvivalResults, findings: Sequence[Finding]) -> dict[str, Any] | None:
    """Return the plan for `kafka-reassign-partitions`, or None if no topic with a known placement needs one."""
    ids = {name: name.removeprefix("b") for name in results.cluster.racks}
    if not all(broker_id.isdecimal() for broker_id in ids.values()):  # the user has added or renamed a broker
        return None
    fixes = {name: fix for finding in findings for name, fix in finding.fixes.items() if results.can_plan(name, fix)}
    partitions = [
        {"topic": name, "partition": index, "replicas": [int(ids[broker]) for broker in replicas]}
        for name in sorted(fixes)
        for index, replicas in fixes[name].moved.items()
    ]
    return {"version": 1, "partitions": partitions} if partitions else None


def findings_section(results: SurvivalResults, summary: Summary) -> Section:
    """Return the summary and the matrix, whose worst topics come first."""

    def rank(name: str) -> int:
        return -EFFECTS.index(
            worst(column.topics[name] for column in results.columns if column.kind not in ("power", "disk")).effect
        )

    cells: dict[Impact, int] = {}  # few cells differ, so the rows refer to them by number
    rows = [
        [name, [cells.setdefault(column.topics[name], len(cells)) for column in results.columns]]
        for name in sorted(results.cluster.topics, key=rank)
    ]
    matrix = {
        "failures": [column.name for column in results.columns],
        "cells": [{"effect": impact.effect, "seconds": ceil(impact.unwritable_s)} for impact in cells],
        "rows": rows,
    }
    return Section(asdict(summary) | {"matrix": matrix}, summary.text())
