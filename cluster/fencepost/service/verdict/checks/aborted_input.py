"""Report a failure on transactional input as a warning, if nothing states that the real input has transactions.

The transaction is such a run's only fault. It can show as a phantom record, as a wrong total or, in a client that takes
its marker for a record, as a crash or a stall. So all findings become one.

Aborted records are input to a consumer that reads them, so it keeps its contract by processing them. Any other failure
breaks the contract, so that warning does not count as a pass.
"""

from __future__ import annotations

from dataclasses import replace

from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import Activity
from fencepost.service.result import ServiceResult
from fencepost.service.verdict.diagnosis.causes import explain_phantom

_CONDITION = "This matters only if the input is written in transactions. If it is, add --include aborted-input."
_OTHERWISE = "Otherwise, add --skip aborted-input."
_EFFECTS_OF_PROCESSING = ("phantom", "value", "check")


def excuse_aborted_input(result: ServiceResult, verify: Verify, activity: Activity) -> ServiceResult:
    """Return the result with one warning in place of its problems, unless the user requires read_committed."""
    is_required = verify.strict or verify.guarantee == "exactly-once" or not verify.may_read_aborted
    if verify.inject != "aborted" or is_required or result.status != "fail":
        return result
    isolation_findings = (finding for finding in result.findings if finding.cause.code == "read-uncommitted")
    main = next(isolation_findings, result.findings[0])
    summary = "; ".join(finding.summary for finding in result.findings if finding.severity != "allowed")
    warning = replace(main, severity="warn", summary=summary, evidence=f"{main.evidence} {_CONDITION}".lstrip())
    reads_aborted = explain_phantom(activity, verify.input_topics).code == "read-uncommitted"
    failures = (finding for finding in result.findings if finding.severity == "fail")
    if reads_aborted and all(finding.kind in _EFFECTS_OF_PROCESSING for finding in failures):
        return replace(result, findings=(warning,))
    warning = replace(warning, evidence=f"{warning.evidence} {_OTHERWISE}", doubt="may fail on transactional input")
    # A stall also leaves output unchecked, which must not hide the warning's remedy.
    return replace(result, findings=(warning,), inconclusive=result.inconclusive if result.is_error else "")
