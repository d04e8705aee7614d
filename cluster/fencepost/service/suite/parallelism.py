"""Decide whether schedules may run at the same time. They do only if nothing suggests that they share state."""

from __future__ import annotations

import re

import psutil

from fencepost.runtime.worker_processes import usable_cores
from fencepost.scenario.language.programs.program import ANY_PORT, Program
from fencepost.service.result import Profile
from fencepost.service.running.config_files import read_templates
from fencepost.service.suite.schedules import ServiceUnderTest

_CLUSTERS_PER_CORE, _LIGHT_CLUSTERS_PER_CORE = 3, 4
_LIGHT_CPU_S = 0.5
"""A service that needs less in its baseline adds little to the CPU time of a cluster, which is about 3 s."""

_JOBS_MAX = 12
_CLUSTER_BYTES = 500 << 20
_KAFKA_BYTES, _CORES_PER_KAFKA = 2 << 30, 2  # a cluster has four JVMs
_UNIQUE = r"\{unique\}|FENCEPOST_UNIQUE"
_STATE_IT = "If each run has its own data there, set `parallel: true`"


def choose_jobs(service: ServiceUnderTest, profile: Profile) -> tuple[int, str]:
    """Return how many clusters to run at once, and the reason if it has to be one."""
    if service.port:
        return 1, "--port fixes the brokers' address"
    if service.client.get("verify", {}).get("registry-port"):
        return 1, "--registry-port fixes the registry's address"
    if service.parallel is False:
        return 1, "`parallel` is false"
    if not service.parallel and (reason := _shared_state(Program.model_validate(service.client), profile)):
        return 1, reason
    cores = usable_cores()
    cluster_bytes = _KAFKA_BYTES if service.kafka else _CLUSTER_BYTES
    by_memory = psutil.virtual_memory().available // (cluster_bytes + 2 * profile.memory_bytes)
    if service.kafka:
        return max(1, min(cores // _CORES_PER_KAFKA, by_memory, _JOBS_MAX)), ""
    return max(1, min(_clusters_per_core(service, profile) * cores, by_memory, _JOBS_MAX)), ""


def _clusters_per_core(service: ServiceUnderTest, profile: Profile) -> int:
    if "compose" in service.client:  # the containers' memory is unknown
        return 1
    is_light = profile.cpu_s is not None and profile.cpu_s < _LIGHT_CPU_S
    return _LIGHT_CLUSTERS_PER_CORE if is_light else _CLUSTERS_PER_CORE


def parallel_reason(service: ServiceUnderTest) -> str:
    """Return why schedules run at the same time, when `choose_jobs` has found no obstacle."""
    if service.parallel:
        return "`parallel` is true"
    return "no shared port, file or server was found. If runs do share state, set `parallel: false`"


def _shared_state(program: Program, profile: Profile) -> str:
    if profile.shared_resources:
        return f"the service uses {profile.shared_resources[0]} ({{port}} and {{dir}} are separate for each)"
    if program.compose:
        return ""
    if shared := [*shared_dependencies(program), *profile.other_servers]:
        return f"they would share {', '.join(shared)}. {_STATE_IT}"
    if shares_data_store(program):
        return "they would share the service's data store ({dir} and {unique} are separate for each)"
    return ""


def shared_dependencies(program: Program) -> list[str]:
    """Return the servers at a fixed address, unless one setting has both that address and `{unique}`.

    A `{unique}` elsewhere proves nothing: it may name a database, while the runs still share a cache.
    """
    words = [*program.env.values(), *program.run, *(word for command in program.processes.values() for word in command)]
    words += [word for text in read_templates(program).values() for word in text.split()]
    private = [word for word in words if re.search(_UNIQUE, word) and len(word.split()) == 1]
    return [
        name
        for name, address in program.dependencies.items()
        if address != ANY_PORT and not any(re.search(rf"\{{{name}(\.port)?\}}", word) for word in private)
    ]


def shares_data_store(program: Program) -> bool:
    """Whether the commands that prepare and read the service's data might use one store in all runs."""
    has_own_server = set(program.dependencies) - set(program.verify.sinks if program.verify else ())
    if has_own_server or any(re.search(_UNIQUE, text) for text in program.env.values()):
        return False
    helpers = (" ".join(command) for command in program.helper_commands)
    return not all(re.search(rf"{_UNIQUE}|\{{dir\}}|FENCEPOST_DIR", text) for text in helpers)
