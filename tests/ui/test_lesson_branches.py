"""In an exported course, the learner chooses a branch of a lesson, predicts its outcome, and watches it."""

from playwright.sync_api import expect
from tests.ui.course_export import export
from tests.ui.exported_site import browser_page
from tests.ui.lesson_legibility import PROJECTOR, problems_of
from tests.ui.lesson_page import advance, pytestmark, rendered  # noqa: F401


def predict_and_watch(page, choice):
    """Go from a question to the menu of branches, and return the guide's texts."""
    expect(page.locator("#next")).to_have_text("Choose one, then watch →")
    page.get_by_role("button", name=choice).click()
    texts = []
    while not page.locator(".branches").count():
        advance(page)
        rendered(page)
        assert problems_of(page) == []
        texts.append(page.locator("#guide .text").inner_text())
    return "\n".join(texts)


def test_branches_are_graded_but_only_the_lessons_question_is_saved(tmp_path):
    code, errors = export(tmp_path, "--only", "one-record", "--jobs", 1, "--notes", tmp_path / "notes.html")
    assert code == 0, errors
    assert "b1 acknowledges it, but it is lost." in (tmp_path / "notes.html").read_text()
    with browser_page() as page:
        page.set_viewport_size(PROJECTOR)
        page.emulate_media(reduced_motion="reduce")
        page.goto(f"{(tmp_path / 'index.html').as_uri()}?scenario=one-record&predict=1")
        assert "Your prediction was right" in predict_and_watch(page, "They request it")
        expect(page.locator(".branches a").last).to_be_in_viewport(ratio=1)
        links = page.get_by_role("group", name="The leader has appended it").get_by_role("link")

        links.first.click()
        lost = predict_and_watch(page, "it survives")
        assert "r1 never gets it" in lost and "✕ You predicted" in lost and "earlier visit" not in lost
        links.last.click()
        resent = predict_and_watch(page, "stored once")
        assert "p1 sends the record to b2" in resent and "Your prediction was right" in resent

        page.reload()
        expect(links).to_have_text(["acks=1 ✕", "acks=all ✓"])
        assert page.evaluate("localStorage['fencepost-course']") == '{"one-record":"They request it from b1"}'
