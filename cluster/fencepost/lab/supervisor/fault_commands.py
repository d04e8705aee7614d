"""The supervisor's commands that inject, heal and list faults."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.faults.parsing import fault_request
from fencepost.lab.supervisor.manual_faults import BreakRequest, ManualFault, ManualFaults


class FaultCommands:
    """`commands` has a handler for each command name. Requests and results are JSON values."""

    def __init__(self, faults: ManualFaults) -> None:
        self._faults = faults
        self.commands: dict[str, Callable[[dict[str, Any]], Awaitable[Any]]] = {
            "break": self._break,
            "heal": self._heal,
            "fault": self._get_fault,
            "fault-history": self._fault_history,
            "faults": self._list_faults,
        }

    async def _break(self, request: dict[str, Any]) -> dict[str, Any]:
        """Inject a fault. The request has the result of `fault_request` as `fault`, or its arguments as `written`."""
        given = request["fault"] if "fault" in request else fault_request(**request["written"])
        fields: dict[str, Any] = {
            key: tuple(value) if isinstance(value, list) else value for key, value in given.items()
        }
        await self._faults.take_over()
        return _fault_row(await self._faults.break_(BreakRequest(**fields)))

    async def _heal(self, request: dict[str, Any]) -> list[dict[str, Any]]:
        what = request["what"]
        await self._faults.take_over()
        if request.get("if_active") and self._fault(what).fault_id not in [
            fault.fault_id for fault in self._faults.active
        ]:
            return []
        return [_fault_row(fault) for fault in await self._faults.heal(what)]

    async def _get_fault(self, request: dict[str, Any]) -> dict[str, Any]:
        await self._faults.refresh()
        return _fault_row(self._fault(request["id"]))

    async def _fault_history(self, _request: dict[str, Any]) -> list[dict[str, Any]]:
        await self._faults.refresh()
        return [_fault_row(fault) for fault in self._faults.history]

    def _fault(self, fault_id: str) -> ManualFault:
        for fault in self._faults.history:
            if fault.fault_id == fault_id:
                return fault
        raise LabError(
            f"No fault has the ID {fault_id!r}.", "`fencepost faults [--name NAME]` lists the active ones.", USAGE
        )

    async def _list_faults(self, _request: dict[str, Any]) -> list[dict[str, Any]]:
        await self._faults.take_over()
        await self._faults.refresh()
        return [_fault_row(fault) for fault in self._faults.active]


def _fault_row(fault: ManualFault) -> dict[str, Any]:
    return {
        "id": fault.fault_id,
        "verb": fault.request.verb,
        "selectors": list(fault.request.selectors),
        "targets": list(fault.targets),
        "since_ms": fault.since_ms,
        "until_ms": fault.until_ms,
        "step": fault.step,
        "ended_ms": fault.ended_ms,
        "hits": fault.hits,
        "clients_seen": list(fault.clients_seen),
        "options": dict(fault.request.settings),
        **({"warnings": list(fault.warnings)} if fault.warnings else {}),
    }
