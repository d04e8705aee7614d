"""Makes a running cluster match a desired state. It runs in the cluster's supervisor."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from fencepost.lab.errors import LabError
from fencepost.lab.schemas.protobuf_format import ProtobufSchema
from fencepost.lab.supervisor.server import Supervisor
from fencepost.project.execution import Execution
from fencepost.project.plan import Plan, plan_changes
from fencepost.project.progress import Progress
from fencepost.project.reading import running_state
from fencepost.project.report import changes_of, report
from fencepost.project.state import Applied, DesiredState
from fencepost.project.usage import with_faults


@dataclass(slots=True)
class Applier:
    """`store` saves `applied` with the cluster's `data`. `prepare` runs once the plan is known to be valid.

    Both raise LabError.
    """

    supervisor: Supervisor
    data: Path
    applied: Applied
    store: Callable[[Applied], None]
    prepare: Callable[[], Awaitable[None]]

    async def apply(self, desired: DesiredState, *, dry_run: bool = False) -> dict[str, Any]:
        """Validate every change, then make them, and return the report. Raises LabError."""
        state = await running_state(self.supervisor, desired, self.applied, self.data)
        plan = await asyncio.to_thread(plan_changes, state, desired)
        progress = Progress(list(changes_of(plan)))
        execution = Execution(self.supervisor, plan, progress)
        await execution.validate()
        if not dry_run:
            await self.prepare()
            try:
                await self._execute(execution, plan, desired)
            except LabError as error:
                raise progress.explained(with_faults(error, state.usage.faults)) from error
        return report(state, desired, plan)

    async def _execute(self, execution: Execution, plan: Plan, desired: DesiredState) -> None:
        """The intent is stored before each change, so that a later `up` can finish whatever is interrupted."""
        earlier, overridden = self.applied, tuple(sorted(plan.configs.overridden))
        self._store(files=plan.files, dynamic_configs=tuple(sorted({*overridden, *plan.configs.changes})))
        await execution.remove_clients()
        await execution.add_brokers(desired.spec)
        await execution.change_broker_configs()
        schema_ids = await execution.register_schemas()
        self._store(messages=_stated_messages(earlier, desired))
        await execution.delete_topics()
        unfilled = {*earlier.unfilled_topics} - {*desired.contents} - {*plan.reset.topics}
        digests = {name: digest for name, digest in earlier.fill_digests.items() if name in unfilled}
        for fill in plan.fills:
            unfilled.add(fill.files.name)
            digests[fill.files.name] = fill.digest(schema_ids)

        def store_fills() -> None:
            self._store(
                unfilled_topics=tuple(sorted(unfilled)),
                fill_digests={name: digest for name, digest in digests.items() if name in unfilled},
                record_digests=plan.record_digests,
                dynamic_configs=overridden,
            )

        store_fills()
        await execution.change_topics()
        for fill in plan.fills:
            await execution.fill(fill, schema_ids)
            unfilled.remove(fill.files.name)
            store_fills()

    def _store(self, **fields: Any) -> None:
        self.applied = replace(self.applied, **fields)
        self.store(self.applied)


def _stated_messages(earlier: Applied, desired: DesiredState) -> dict[str, str]:
    """A subject keeps its message type until a file states another schema, as it stays in the registry."""
    messages = dict(earlier.messages)
    for files in desired.contents.values():
        for schema in files.schemas:
            if isinstance(schema.codec, ProtobufSchema):
                messages[schema.subject] = schema.codec.message
    return messages
