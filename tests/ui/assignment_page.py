"""Operates the page of an assignment."""

from tests.course.assignments.assignment_answers import source_of


def run(page, body):
    page.click(".cm-content")
    page.keyboard.press("ControlOrMeta+a")
    page.keyboard.insert_text(source_of("high-watermark", body))
    page.keyboard.press("Control+Enter")
