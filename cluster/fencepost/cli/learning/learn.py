"""`fencepost learn`: predict, run, see the answer, and change one thing.

Any scenario with a `lesson` section is a lesson. In a terminal, pages follow each other and q quits. Otherwise the
answer comes from `--answer` or standard input, variants come from `--variant`, and all pages are printed at once.
Without a prediction, `--question` and `--variant` show only their own run, and save no progress.

The exit code is that of `fencepost run`. A wrong prediction is not a failure.
"""

from __future__ import annotations

import os
import re
import shlex
import string
import sys
from collections.abc import Sequence
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.learning import lesson_pages
from fencepost.cli.runs.process_setup import prepare
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.cli.runs.scenario_files import exit_with_problems, load
from fencepost.lab.errors import USAGE, LabError
from fencepost.runtime.collector import keep_existing_objects

if TYPE_CHECKING:
    from fencepost.analysis.report import RunResult
    from fencepost.course.moments import LocatedMoment
    from fencepost.scenario import Document, Plan, Run
    from fencepost.scenario.language.keys.lesson import GuidedMoment, Question
    from fencepost.scenario.library import KnownScenario
    from fencepost.scenario.run.output.capture import MessageStore

_SUGGESTIONS_MAX = 3
_CLEAR = "\033[H\033[2J"
"""Moves the cursor home and clears the screen."""


class _QuitError(Exception):
    """The user quit."""


def register(app: typer.Typer) -> None:
    app.command("learn")(learn)


def learn(
    words: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="LESSON|WORDS",
            help="A lesson's number, name or file, or a question, term, config, error or symptom to look up. "
            "Omit it to list the lessons.",
        ),
    ] = None,
    *,
    answer: Annotated[
        str | None, typer.Option(help="Your prediction by number or letter, or your file for an exercise.")
    ] = None,
    hint: Annotated[int, typer.Option(min=0, metavar="N", help="Show the first N hints of an exercise.")] = 0,
    variant: Annotated[
        list[str] | None,
        typer.Option(help="Run only this variant, or with --answer, run it after the lesson. Repeatable."),
    ] = None,
    question: Annotated[
        int | None, typer.Option(min=1, metavar="N", help="Show the run behind an answer that a search has found.")
    ] = None,
    seed: Annotated[int | None, typer.Option(help="Random seed. Defaults to the lesson's seed.")] = None,
    report: Annotated[
        Path | None,
        typer.Option(metavar="DIR", file_okay=False, help="Save the runs here instead of runs/NAME/TIME-SEED."),
    ] = None,
    no_report: Annotated[bool, typer.Option("--no-report", help="Do not save the runs.")] = False,
    ui: Annotated[bool, typer.Option("--ui", help="Open the course in the web UI.")] = False,
) -> None:
    """Learn Kafka in short lessons: predict what a fault does, run it, and then change a setting."""
    if no_report and report is not None:
        raise typer.BadParameter("--report and --no-report are mutually exclusive.")
    if question is not None and (ui or not words):
        raise typer.BadParameter("--question needs a lesson, and does not work with --ui.")
    lessons = find_lessons()
    which = " ".join(words) if words else None
    chosen: KnownScenario | None = None
    if which is not None:
        needs_lesson = hint or any(option is not None for option in (answer, variant, question, seed, report))
        chosen = _chosen(lessons, which) if needs_lesson else _chosen_or_looked_up(lessons, which, quiet=ui)
    if ui:
        from fencepost.cli.clusters.ui import serve_page

        at = {"lessons": "1"} if which is None else {"search": which}
        if chosen is not None:
            at = {
                "scenario": chosen.name if chosen in lessons or chosen.is_mission else str(chosen.path.resolve()),
                "predict": "1",
            }
        serve_page(at if seed is None else at | {"seed": str(seed)})
        return
    if which is not None and chosen is None:
        return
    if which is not None or _is_at_terminal():
        prepare()
    if which is None:
        _print_list()
        if not _is_at_terminal():
            print(f"Start with: fencepost learn {lessons[0].position}")
            return
    from fencepost.cli.runs.single_run import worst_exit_code

    keep_existing_objects()
    code = 0
    with suppress(_QuitError):
        chosen = chosen or _choice(lessons, "Which number?", _first_unfinished(lessons))
        while chosen is not None:
            session = _LessonSession(chosen, answer, variant, seed, question)
            try:
                session.teach(report, no_report=no_report, hints=hint)
            finally:
                code = worst_exit_code([code, session.code])
            chosen = _choice(lessons, "Next lesson?", _next(chosen)) if session.is_asking else None
    raise typer.Exit(code)


def find_lessons() -> tuple[KnownScenario, ...]:
    """Return the lessons in course order, then the exercises."""
    from fencepost.scenario.library import known_scenarios

    return tuple(scenario for scenario in known_scenarios() if scenario.is_lesson or scenario.is_exercise)


def _course_order() -> list[KnownScenario]:
    """Return each chapter's lessons, followed by its exercises."""
    from fencepost.course.chapters import chapters

    return [entry for chapter in chapters() for entry in chapter.entries]


def _chosen(lessons: Sequence[KnownScenario], which: str) -> KnownScenario:
    """Find a lesson or a mission by position, number, name or path. Raises LabError (usage)."""
    from fencepost.lab.selectors import did_you_mean
    from fencepost.scenario.library import KnownScenario, known_scenarios

    path = Path(which)
    if os.path.isfile(which) and not which.isdecimal():  # Path.is_file raises for a long query
        return KnownScenario(path.stem, path)
    word = path.stem if path.suffix in (".yaml", ".yml") else which
    name = re.sub(r"^\d+-", "", word)  # ignore an outdated number prefix
    for lesson in lessons:
        numbers = (str(lesson.number), f"{lesson.number:02}") if lesson.number else ()
        if name in (lesson.name, lesson.position, lesson.path.stem, *numbers):
            return lesson
    for mission in known_scenarios():
        if mission.is_mission and mission.name == name:
            return mission
    about = [lesson.name for lesson in lessons if f"-{name}-" in f"-{lesson.name}-"][:_SUGGESTIONS_MAX]
    hint = f"; did you mean {' or '.join(about)}?" if about else did_you_mean(name, [lesson.name for lesson in lessons])
    remedy = "`fencepost learn` lists them. To search, give other words, separated by spaces and without options."
    raise LabError(f"There is no lesson {which!r}{hint}", remedy, USAGE)


def _chosen_or_looked_up(lessons: Sequence[KnownScenario], words: str, *, quiet: bool = False) -> KnownScenario | None:
    """Return the lesson that the words name, or else print what a search finds. Raises LabError (usage)."""
    try:
        return _chosen(lessons, words)
    except LabError as error:
        from fencepost.cli.learning.lookup import all_questions, look_up, print_answer

        answer = look_up(words)
        if answer is None:
            raise LabError(error.cause, f"{error.remedy} {all_questions()}", USAGE) from None
    if not quiet:
        print_answer(answer)
    return None


def _choice(lessons: Sequence[KnownScenario], question: str, upcoming: KnownScenario | None) -> KnownScenario | None:
    """Prompt for the next lesson until the input is valid. Return None to quit."""
    enter = "quit" if upcoming is None else upcoming.position
    while True:
        given = (_prompt(f"{question} Enter: {enter}, q: quit. ") or "").strip()
        if not given:
            return upcoming
        try:
            if chosen := _chosen_or_looked_up(lessons, given):
                return chosen
        except LabError as error:
            typer.echo(error.cause, err=True)


def _print_list() -> None:
    from fencepost.course.chapters import chapters
    from fencepost.course.progress import learned

    if _is_at_terminal():
        print("A lesson asks what a cluster will do, then runs it. e1, e2 and so on are exercises.")
    lesson_pages.print_page(lesson_pages.overview(chapters(), learned()))
    print("To look up a question, term, config, error or symptom: fencepost learn WORDS")


def _first_unfinished(lessons: Sequence[KnownScenario]) -> KnownScenario:
    from fencepost.course.progress import learned

    done = learned()
    return next((lesson for lesson in _course_order() if lesson.name not in done), lessons[0])


def _next(after: KnownScenario) -> KnownScenario | None:
    """Return the next entry of the course, or None after the last one or a user's own file."""
    order = _course_order()
    following = order[order.index(after) + 1 :] if after in order else []
    return following[0] if following else None


class _LessonSession:
    """One learner and one lesson."""

    def __init__(
        self,
        lesson: KnownScenario,
        answer: str | None,
        variants: list[str] | None,
        seed: int | None,
        question: int | None,
    ) -> None:
        from fencepost.scenario import ScenarioError, check_schema

        self._file = lesson
        try:
            self._document: Document = load(lesson.path)
            self._scenario = check_schema(self._document)
        except ScenarioError as error:
            exit_with_problems(lesson.path, error.problems)
        if self._scenario.lesson is None:
            typer.echo(f"{lesson.path} is not a lesson: it has no `lesson` section.", err=True)
            raise typer.Exit(USAGE)
        self._lesson = self._scenario.lesson
        self._seed = self._scenario.seed if seed is None else seed
        self._answer = answer
        self._variants = variants
        self._question = None if question is None else self._numbered_question(question)
        self._kept: SavedRuns | None = None
        self.code = 0
        self.is_asking = answer is None and variants is None and question is None and sys.stdin.isatty()
        for name in variants or ():
            self._check_variant(name)

    def teach(self, report: Path | None, *, no_report: bool, hints: int) -> None:
        """Run the lesson. `code` holds the exit code of its runs so far."""
        from fencepost.analysis.verdicts import BY_EXIT_CODE
        from fencepost.scenario import ScenarioError, make_plan
        from fencepost.scenario.language.planning.planner import check_lesson

        if self._lesson.exercise is not None:
            from fencepost.cli.learning.exercise import grade, task

            if self._answer is None:
                self._show(task(self._file, self._lesson.exercise, hints))
            else:
                kept = None if no_report else report or Path("runs")
                self.code = grade(self._file, self._document, self._lesson, Path(self._answer), kept, hints=hints)
            return
        try:
            plan = make_plan(self._document)
            check_lesson(plan)
        except ScenarioError as error:
            exit_with_problems(self._file.path, error.problems)
        predicted = self._ask() if self._takes_lesson() else None
        if not no_report:
            self._kept = SavedRuns.of(report, plan, self._seed, has_variants=True)
        with nullcontext() if self._kept is None else self._kept.replacing_earlier():
            self._show_runs(predicted)
        if self.code:  # a PASS would read as a grade for the prediction
            print(BY_EXIT_CODE[self.code].closing_line("a run did not show what the lesson describes."))

    def _show_runs(self, predicted: str | None) -> None:
        if predicted is None:
            for name in self._variants or ():
                self._show_alone(name)
        else:
            first = self._watch(None)
            self._show(lesson_pages.reasons(self._lesson, predicted))
            self._save_progress(predicted, is_finished=True)
            self._run_variants(first)
            for line in lesson_pages.commands(self._lesson):
                print(line)
        if self._question is not None:
            evidence = self._question.evidence[0]
            self._show_alone(evidence.variant, [self._question.moment_of(evidence)])

    @property
    def _heading(self) -> str:
        position = self._file.position
        place = f" {position} · {self._lesson.chapter}" if position else f": {self._scenario.name}"
        title = f" · {self._lesson.title}" if self._lesson.title else ""
        return f"Lesson{place}{title}"

    def _show(self, lines: Sequence[str]) -> None:
        """Print a page. In a terminal it replaces the previous page."""
        if self.is_asking and sys.stdout.isatty():
            sys.stdout.write(_CLEAR)
        lesson_pages.print_page(lines)

    # --- the prediction ----------------------------------------------------------------------------

    def _takes_lesson(self) -> bool:
        """Whether the lesson itself runs. With `--variant`, this reads a prediction that a script pipes in."""
        if self._answer is not None:
            return True
        if self._question is not None:
            return False
        if self._variants is None or not self._lesson.choices:
            return True
        if not sys.stdin.isatty():
            self._answer = sys.stdin.readline().strip() or None
        return self._answer is not None

    def _ask(self) -> str:
        """Show the lesson's question, then save and return the prediction."""
        from fencepost.course.settings import changed_settings

        self._show(lesson_pages.question(self._heading, self._lesson, changed_settings(self._scenario)))
        predicted = self._prediction(self._lesson.choices)
        self._save_progress(predicted, is_finished=False)
        return predicted

    def _prediction(self, choices: Sequence[str]) -> str:
        """Return the user's prediction. Exits with the usage code if there is no input."""
        if not choices:
            return ""
        given = self._answer
        numbers = ", ".join(map(str, range(1, len(choices) + 1)))
        while True:
            if given is None:
                given = _prompt(f"\nYour prediction ({numbers}): ")
            if given is None:
                typer.echo("\nNo answer on standard input. Use --answer NUMBER.", err=True)
                raise typer.Exit(USAGE)
            word = given.strip().lower().rstrip(").")
            for number, choice in enumerate(choices, 1):
                if word in (str(number), string.ascii_lowercase[number - 1]):
                    return choice
            typer.echo(f"{given.strip()!r} is not one of {numbers}.", err=True)
            if not self.is_asking:
                raise typer.Exit(USAGE)
            given = None

    def _save_progress(self, predicted: str, *, is_finished: bool) -> None:
        """Save the prediction, unless the lesson was answered before."""
        from fencepost.course.progress import save_choice

        try:
            is_right = predicted == self._lesson.answer
            save_choice(
                self._file.name,
                predicted,
                is_right=is_right,
                is_bundled=bool(self._file.number),
                is_finished=is_finished,
            )
        except LabError as error:
            if is_finished:  # once is enough
                typer.echo(f"Could not save your progress: {error}", err=True)

    # --- running -----------------------------------------------------------------------------------

    def _watch(self, variant: str | None) -> RunResult:
        """Run the lesson or a branch, and show its moments."""
        run, steps, address = self._run(variant)
        pages = lesson_pages.outcome(self._lesson.of_variant(variant), steps, run.result, address)
        for page in pages:
            self._show(page)
            if self.is_asking:
                _prompt("Press Enter for the answer. " if page is pages[-1] else "Press Enter to continue. ")
        return run.result

    def _show_alone(self, variant: str | None, moments: Sequence[GuidedMoment] | None = None) -> None:
        """Show one run without a question, at some moments or else at its own."""
        run, steps, address = self._run(variant, moments)
        lines = lesson_pages.wrapped(self._heading)
        if variant is not None:
            lines += lesson_pages.wrapped(f"Changed: {self._change(variant)}")
        if moments and not steps:
            lines += lesson_pages.wrapped(f"The run with seed {self._seed} does not show the answer.")
        pages = lesson_pages.outcome(self._lesson.of_variant(variant), steps, run.result, address)
        self._show([*lines, "", *(line for page in pages for line in page)])

    def _run(
        self, variant: str | None, moments: Sequence[GuidedMoment] | None = None
    ) -> tuple[Run, list[tuple[LocatedMoment, list[str]]], Path | None]:
        """Run the lesson or a variant, and return the run, its steps and the path of its report."""
        from fencepost.analysis.report import EXIT_CODES
        from fencepost.cli.runs.single_run import run_and_save, worst_exit_code
        from fencepost.scenario import make_plan
        from fencepost.scenario.run.backends.launch import replay_command
        from fencepost.scenario.run.output.capture import MessageStore

        plan = make_plan(self._document, variant)
        seconds = plan.scenario.duration / 1_000_000
        typer.echo(f"\nSimulating {seconds:.0f} s …", err=True)
        command = replay_command(Path(self._file.name), "sim", self._seed, variant, ())
        moments = moments or self._lesson.moments_of(variant)
        messages = MessageStore() if any(moment.messages for moment in moments) else None
        done = run_and_save("sim", plan, self._seed, command, self._kept, capture=messages.attach if messages else None)
        self.code = worst_exit_code([self.code, EXIT_CODES[done.result.verdict]])
        if self._kept is not None:
            self._kept.compare_saved()
        return done, _timeline(plan, done, messages, moments), None if self._kept is None else self._kept.write()

    # --- variants ----------------------------------------------------------------------------------

    def _run_variants(self, first: RunResult) -> None:
        """Run the requested variants, or let the user choose them interactively."""
        left = {name: self._change(name) for name in self._scenario.variants}
        suggested, branches = self._lesson.change, self._lesson.branches
        heading = "" if branches is None else branches.text
        if suggested is not None and left.pop(suggested.variant, None) is not None:
            left = {suggested.variant: suggested.text, **left}
        if not self.is_asking and self._variants is None and left:
            lesson_pages.print_page(lesson_pages.choices_left(left, heading))
            which = self._file.name if self._file.number else shlex.quote(str(self._file.path))
            print(f"Run: fencepost learn {which} --answer 1 --variant {next(iter(left))}")
        wanted = list(self._variants or ())
        while wanted or (self.is_asking and left):
            if not wanted:
                lesson_pages.print_page(lesson_pages.choices_left(left, heading))
                given = (_prompt("Which number? Enter: continue. ") or "").strip()
                if not given:
                    break
                names = [name for number, name in enumerate(left, 1) if given in (str(number), name)]
                if not names:
                    typer.echo(f"{given!r} is not one of the choices.", err=True)
                wanted = names
                continue
            name = wanted.pop(0)
            if name in self._lesson.branch_by_variant:
                self._teach_branch(name)
            else:
                left.pop(name, None)
                self._compare(name, first)

    def _compare(self, name: str, first: RunResult) -> None:
        now, steps, address = self._run(name)
        suggested = self._lesson.change
        is_suggested = suggested is not None and suggested.variant == name
        change, picture = f"Changed: {self._change(name)}", [line for _, lines in steps for line in lines]
        if steps and not is_suggested:
            # An answer's run may be longer than the lesson's, or have more clients, so its counts are not compared.
            pages = lesson_pages.outcome(self._lesson, steps, now.result, address)
            self._show([*lesson_pages.wrapped(change), "", *(line for page in pages for line in page)])
        else:
            effect = suggested.result if suggested and is_suggested else ""
            self._show(lesson_pages.comparison(change, first, now.result, address, effect, picture=picture))
        if self.is_asking and picture:  # what follows would push it off the screen
            _prompt("Press Enter to continue. ")

    def _teach_branch(self, name: str) -> None:
        """Its prediction is practice, and is not saved. `--answer` applies only to the lesson's own question."""
        branch = self._lesson.of_variant(name)
        self._show(lesson_pages.question(self._change(name), branch, ()))
        predicted = self._prediction(branch.choices) if self.is_asking else ""
        self._watch(name)
        self._show(lesson_pages.answer(branch, predicted))

    def _change(self, name: str) -> str:
        from fencepost.course.settings import variant_in_words

        return variant_in_words(self._scenario, name)

    def _numbered_question(self, number: int) -> Question:
        if number > len(self._lesson.questions):
            remedy = "`fencepost learn WORDS` finds an answer, and prints the command that shows it."
            raise LabError(f"{self._file.name} has no question {number}.", remedy, USAGE)
        return self._lesson.questions[number - 1]

    def _check_variant(self, name: str) -> None:
        from fencepost.lab.selectors import did_you_mean

        if name not in self._scenario.variants:
            hint = did_you_mean(name, self._scenario.variants)
            typer.echo(f"{self._file.name} has no variant {name!r}{hint}.", err=True)
            raise typer.Exit(USAGE)


def _timeline(
    plan: Plan, run: Run, messages: MessageStore | None, guided: Sequence[GuidedMoment]
) -> list[tuple[LocatedMoment, list[str]]]:
    """Return the guided moments that are true of this run, each with its picture."""
    from fencepost.analysis.sequence.conversation import Conversation
    from fencepost.cli.learning.pictures.views import pictures
    from fencepost.course.moments import locate_moments

    moments = [moment for moment in locate_moments(plan, run.trace, guided) if not moment.failed]
    conversation = None if messages is None else Conversation(run.trace, messages)
    return list(
        zip(moments, pictures(plan, run.trace, moments, lesson_pages.picture_width(), conversation), strict=True)
    )


def _is_at_terminal() -> bool:
    return sys.stdin.isatty() and sys.stdout.isatty()


def _prompt(question: str) -> str | None:
    """Prompt on standard error and read a line. Return None at the end of input.

    Raises _QuitError if the user types q or Ctrl-D in a terminal.
    """
    typer.echo(question, nl=False, err=True)
    try:
        line = sys.stdin.readline()
    except KeyboardInterrupt:
        typer.echo(err=True)  # start the shell prompt on a new line
        raise
    if sys.stdin.isatty() and (not line or line.strip() == "q"):
        if not line:
            typer.echo(err=True)
        raise _QuitError
    return line or None
