"""Derives the manual's list of questions from the lessons."""

from fencepost.course.lookup.index import question_page
from fencepost.scenario import Lesson, read_document
from fencepost.scenario.library import known_scenarios

SUBJECTS = ("Replicas", "Acknowledgements", "The ISR", "Leaders", "Clients", "Controllers")


def bundled_questions():
    """Yield each question with its result in the search."""
    for scenario in known_scenarios():
        if scenario.is_lesson:
            lesson = Lesson.model_validate(read_document(scenario.path.read_text())["lesson"])
            for number, question in enumerate(lesson.questions, 1):
                yield question, question_page(scenario, number, question)


def tables():
    questions = {subject: [f"## {subject}", ""] for subject in SUBJECTS}
    for question, _ in bundled_questions():
        questions[question.subject].append(f"- {question.ask}")
    return "\n\n".join("\n".join(lines) for lines in questions.values())
