"""The route that saves a learner's progress. Repeating a request changes nothing.

POST /api/progress    {"section": ..., "name": ..., "answer": ..., "is_solved": ..., "time_ms": ...}

A prediction is sent again with `is_finished` at its lesson's last step.
A draft also has `replaces`, the versions that it is based on. The response has `is_rejected` if another tab has saved a
prediction or a draft first.
"""

from __future__ import annotations

import asyncio
from typing import Annotated, Literal

from pydantic import BaseModel, Field, TypeAdapter
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from fencepost.course.catalogue import bundled_entry
from fencepost.course.progress import save_answer, save_choice, save_draft


class _Submission(BaseModel):
    name: str
    is_solved: bool = False
    time_ms: int | None = Field(None, ge=0, lt=2**53)


class _Prediction(_Submission):
    section: Literal["lessons"]
    answer: str
    is_finished: bool = True
    """An answer that an earlier release left in the browser had finished its lesson."""


class _Parts(_Submission):
    section: Literal["exercises"]
    answer: dict[str, str]


class _Code(_Submission):
    section: Literal["assignments", "drafts"]
    answer: str
    replaces: list[int] | None = None
    """None in a draft that an earlier release left in the browser, which is ordered by its time."""


_Body = _Prediction | _Parts | _Code
_BODY: TypeAdapter[_Body] = TypeAdapter(Annotated[_Body, Field(discriminator="section")])


async def save_progress(request: Request) -> Response:
    """Save the submission in a request. Raises LabError or ValidationError."""
    is_accepted = await asyncio.to_thread(_save, _BODY.validate_json(await request.body()))
    return JSONResponse({} if is_accepted else {"is_rejected": True})


def _save(given: _Body) -> bool:
    if isinstance(given, _Prediction):
        lesson = bundled_entry(given.name, "lesson")
        choice = lesson.get("former", {}).get(given.answer, given.answer)
        is_right = choice == lesson.get("answer")
        return save_choice(
            given.name, choice, is_right=is_right, is_bundled=bool(lesson), is_finished=given.is_finished
        )
    if given.section == "drafts" and given.replaces is not None:
        return save_draft(given.name, given.answer, time_ms=given.time_ms or 0, replaces=given.replaces)
    is_bundled = bool(bundled_entry(given.name, "exercise"))
    save_answer(
        given.section, given.name, given.answer, is_solved=given.is_solved, is_bundled=is_bundled, time_ms=given.time_ms
    )
    return True
