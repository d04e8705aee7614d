"""What the course says agrees with what it draws."""

import re

import pytest
from playwright.sync_api import expect
from tests.course.assignments.assignment_answers import WRONG
from tests.ui.assignment_page import run
from tests.ui.legibility import illegible
from tests.ui.lesson_page import advance, rendered, run_change
from tests.ui.progress_page import pytestmark, reset, wait_until_saved  # noqa: F401
from tests.ui.run_page import click

from fencepost.course.progress import learned, load_progress, save_answer

CONFIG = "cluster/topics/orders/config"


@pytest.fixture
def visit(page, url):
    page.set_viewport_size({"width": 1280, "height": 720})
    page.emulate_media(reduced_motion="reduce")
    return lambda query: page.goto(f"{url}&{query}")


def act(page, *actions):
    """Perform actions in a paused mission."""
    for action in actions:
        page.wait_for_function("() => globalThis.session?.status && !session.isWaiting")
        done = page.evaluate("session.status.actions.length")
        page.evaluate("(words) => session.act(...words)", action.split())
        page.wait_for_function("(done) => session.status.actions.length > done && !session.isWaiting", arg=done)
    rendered(page)


def play_until(page, goals):
    """Play until a number of goals is reached, and pause at the instant of the last tick."""
    page.evaluate("() => { session.speed = 10; session.togglePlay(); }")
    page.wait_for_function("(goals) => session.player.get('mission')?.reached >= goals", arg=goals)
    tick = "(goals) => session.player.history('mission').find(({ value }) => value.reached >= goals).t"
    seek(page, tick_us := page.evaluate(tick, goals))
    return tick_us


def seek(page, time_us):
    page.evaluate("(time) => session.seek(time)", time_us)
    rendered(page)


def ticks(page):
    return page.locator("#goals [aria-label='Reached:']").count()


@pytest.mark.extended
def test_different_keys_are_ticked_once_they_are_stored(page, visit):
    visit("playground=mission&scenario=spread-keys#t=3.5")
    act(page, "keys p1 2")
    assert ticks(page) == 0
    play_until(page, 1)
    assert {"alice", "bob"} <= set(page.locator("#stage text").all_text_contents())


@pytest.mark.extended
def test_lag_that_is_ticked_stays_in_the_headline(page, visit):
    visit("playground=mission&scenario=fall-behind#t=2")
    act(page, "speed w1 1")
    tick_us = play_until(page, 1)
    for time_us in (tick_us, tick_us + 10_000):
        seek(page, time_us)
        assert page.locator("#headline").inner_text() == "w1 is 8 orders behind."


def test_uncommitted_order_is_ticked_with_its_headline(page, visit):
    visit("playground=mission&scenario=charge-twice#t=1.5")
    page.wait_for_selector("#goals")
    tick_us = play_until(page, 2)
    assert "has not committed" in page.locator("#headline").inner_text()
    seek(page, tick_us - 25_000)
    assert "has committed every order" in page.locator("#headline").inner_text()


@pytest.mark.extended
def test_attempt_that_reaches_its_goal_gets_no_warning(page, visit):
    visit("playground=mission&scenario=lose-an-order#t=2.5")
    act(page, "acks p1 1", "kill b2")
    expect(page.locator("#hint")).to_contain_text("This will not solve the mission")  # b3 still copies each order
    act(page, "kill b3")
    since_us = page.evaluate("session.player.time")
    tick_us = play_until(page, 2)
    for time_us in (since_us, tick_us - 1):
        seek(page, time_us)
        assert page.locator("#hint").count() == 0


@pytest.mark.extended
def test_producer_holds_its_batch_at_every_width(page, visit):
    def is_batch_in_producer():
        rendered(page)
        producer, batch, broker = (
            page.locator(f"#stage rect{style}").first.bounding_box()
            for style in (".frame", ".wash.outlined", ".wash:not(.outlined)")
        )
        return contains(producer, batch) and not contains(broker, batch)

    visit("scenario=batching&predict=1")
    page.locator("button.choice").first.click()
    advance(page)
    for width in (375, 1024, 1280):
        page.set_viewport_size({"width": width, "height": 720})
        rendered(page)
        assert is_batch_in_producer(), width
    run_change(page)
    assert is_batch_in_producer()


def contains(outer, inner):
    sides = (("x", "width"), ("y", "height"))
    return all(0 <= inner[start] - outer[start] <= outer[size] - inner[size] for start, size in sides)


@pytest.mark.extended
def test_marker_covers_nothing_on_a_phone(page, visit):
    page.set_viewport_size({"width": 375, "height": 667})
    visit("scenario=topics-and-offsets&predict=1")
    page.locator("button.choice").first.click()
    for _ in range(2):
        expect(page.locator("#stage .callout")).to_have_count(1)
        assert illegible(page) == []
        advance(page)


@pytest.mark.extended
def test_wrong_answer_opens_where_its_check_fails(page, visit):
    visit("scenario=keep-writing&predict=1")
    page.locator("#answer textarea").fill("min.insync.replicas=3")
    click(page, "Check answer")
    expect(page.locator("#grade")).to_contain_text('The goal "the producer keeps writing')
    expect(page.locator("#grade")).to_contain_text("acknowledged to p1 to be above 2, but it was 0.")
    page.wait_for_function("() => session.player.isComplete")
    expect(page.locator("#clock")).to_contain_text("14.0")
    expect(page.locator("#headline")).to_contain_text("rejects acks=all writes")
    seek(page, page.evaluate("session.player.zero") + 34_000_000)
    assert re.fullmatch(r"Leader b\d is still starting\.", page.locator("#headline").inner_text())


@pytest.mark.extended_except("each-order-once")
@pytest.mark.parametrize(
    ("exercise", "answer", "headline"),
    [("keep-writing", "min.insync.replicas=1", "records are lost"), ("each-order-once", "all", "3 duplicate records")],
)
def test_wrong_answer_opens_on_the_harm_that_its_verdict_names(page, visit, exercise, answer, headline):
    visit(f"scenario={exercise}&predict=1")
    page.locator("#answer textarea").first.fill(answer)
    page.wait_for_function("() => session.player.isComplete")
    rendered(page)
    expect(page.locator("#stage")).not_to_contain_text("still follows")
    click(page, "Check answer")
    expect(page.locator("#headline")).to_contain_text(headline)


def test_home_page_counts_the_missions_and_leads_to_the_next(page, visit):
    save_answer("exercises", "spread-keys", {}, is_solved=True)
    visit("")
    expect(page.get_by_role("link", name="Missions: 1 of 11 solved")).to_have_attribute(
        "href", re.compile("fall-behind")
    )


@pytest.mark.extended
def test_solved_exercise_reopens_with_its_run_and_verdict(page, visit):
    save_answer("exercises", "keep-writing", {CONFIG: "min.insync.replicas=2"}, is_solved=True)
    before = load_progress()
    visit("scenario=keep-writing&predict=1")
    expect(page.locator("#grade")).to_contain_text("✓ Solved")
    expect(page.locator("#stage")).to_contain_text("min.insync.replicas 2")
    wait_until_saved(page)
    assert load_progress() == before

    editor = page.locator("#answer textarea")
    editor.fill("min.insync.replicas=1")
    expect(page.locator("#grade")).to_contain_text("Your earlier answer solved it")
    page.reload()
    expect(editor).to_have_value("min.insync.replicas=1")
    click(page, "Restore my solution")
    expect(editor).to_have_value("min.insync.replicas=2")
    expect(page.locator("#grade")).to_contain_text("✓ Solved")


@pytest.mark.extended
def test_solution_is_not_called_unchecked_beside_the_run_of_a_wrong_answer(page, visit):
    save_answer("exercises", "keep-writing", {CONFIG: "min.insync.replicas=2"}, is_solved=True)
    visit(f'scenario=keep-writing&predict=1&answer={{"{CONFIG}":"min.insync.replicas: 3"}}')
    expect(page.locator("#grade")).to_contain_text("Not solved yet")
    click(page, "Restore my solution")
    expect(page.locator("#grade")).to_contain_text("The one above solves it.")


def test_text_that_is_typed_during_grading_is_kept(page, visit):
    visit("scenario=keep-writing&predict=1")
    editor = page.locator("#answer textarea")
    editor.evaluate("""(editor) => {
      editor.form.requestSubmit();
      editor.value = "next try";
      editor.dispatchEvent(new Event("input", { bubbles: true }));
    }""")
    expect(page.locator("#grade")).to_contain_text("Your earlier answer did not solve it")
    click(page, "Show its run")
    expect(page).to_have_url(re.compile("answer="))
    expect(editor).to_have_value("next try")


def test_answer_in_a_link_is_graded_but_not_saved(page, visit):
    visit(f'scenario=keep-writing&predict=1&answer={{"{CONFIG}":"min.insync.replicas: 3"}}')
    expect(page.locator("#grade")).to_contain_text("Not solved yet")
    wait_until_saved(page)
    assert load_progress().exercises == {}


def test_headline_and_picture_give_one_number_of_lost_records(page, visit):
    visit("assignment=high-watermark")
    expect(page.locator("#tally")).to_have_text("not run")
    run(page, WRONG["high-watermark"]["leader-only"][0])
    expect(page.locator("#verdict")).to_contain_text("commits 8 records")
    expect(page.locator(".graded text.loss")).to_have_text("will be lost")  # only four are written yet
    page.get_by_role("button", name="b1 is killed").click()
    expect(page.locator(".graded text.loss")).to_have_text("8 will be lost")

    errors = []
    page.once("console", lambda message: errors.append(message.text))
    page.click(".cm-content")
    page.keyboard.press("ControlOrMeta+a")
    page.keyboard.type("pass")  # over the marked line, whose style the browser must not copy
    expect(page.locator(".cm-content")).to_have_text("pass")
    expect(page.locator("#verdict")).to_contain_text("Before your changes")
    assert errors == []


def test_feedback_says_how_many_records_were_lost_and_repeated(page, visit):
    visit("scenario=each-order-once&predict=1")
    click(page, "Check answer")
    expect(page.locator("#grade")).to_contain_text(re.compile(r"not met\. \d+ of 20 acknowledged records were lost\."))
    expect(page.locator("#grade")).to_contain_text(
        re.compile(r"stored twice. is not met\. The log has \d+ duplicates\.")
    )


def test_progress_is_not_exported_without_a_name(page, visit):
    visit("")
    click(page, "Export progress")
    page.get_by_label("Your name").fill("   ")
    click(page, "Download")
    expect(page.locator("dialog [role=alert]")).to_contain_text("Enter your name")


@pytest.mark.extended
def test_last_step_of_a_lesson_opens_no_panel_behind_the_figures(page, visit):
    visit("scenario=acks-1-loses&predict=1")
    page.locator("button.choice").first.click()
    run_change(page)
    advance(page)
    expect(page.locator("#differences")).to_be_visible()
    expect(page.locator("#stage")).not_to_contain_text("Outcome:")


PHONE = {"width": 375, "height": 667}


@pytest.mark.parametrize(
    "size", [{"width": 1280, "height": 800}, pytest.param(PHONE, marks=pytest.mark.extended)], ids=["laptop", "phone"]
)
def test_invoice_is_lost_and_then_kept_with_the_controls_of_the_picture(page, visit, size):
    def press(name):
        done = page.evaluate("session.status.actions.length")
        page.get_by_role("button", name=name).click()
        page.wait_for_function("(done) => session.status.actions.length > done && !session.isWaiting", arg=done)

    def reach(goals, headline, at_s):
        page.evaluate("(t) => session.restore(null, new URLSearchParams({ t }))", at_s)
        page.wait_for_function("(at) => session.elapsed >= at * 1e6 && !session.isWaiting", arg=at_s)
        expect(page.locator("#goals [aria-label='Reached:']")).to_have_count(goals)
        expect(page.locator("#headline")).to_contain_text(headline)
        assert illegible(page) == []

    page.set_viewport_size(size)
    visit("playground=mission&scenario=lose-an-invoice#t=1.5")
    page.wait_for_selector("#goals")
    reach(1, "whose output it has not sent", 7.5)
    press("Crash and restart")
    reach(2, "is lost", 9.5)
    press("after work")
    reach(3, "once its output is stored", 12.5)
    press("Crash and restart")
    reach(5, "once its output is stored", 17.5)
    expect(page.locator("#solved")).to_be_visible()


def test_lesson_is_completed_at_its_last_step(page, visit):
    cell = page.locator(".cells a.lesson").first

    def is_completed():
        wait_until_saved(page)
        visit("")
        return "done" in cell.get_attribute("class"), bool(learned())

    visit("")
    cell.click()
    page.locator("button.choice").first.click()
    assert is_completed() == (False, False)
    page.locator(".chapters").get_by_role("link", name="Start", exact=True).first.click()
    expect(page.locator(".choice[aria-pressed=true]")).to_have_count(1)
    page.wait_for_function("() => session.player.isComplete")
    while page.locator("#next").count():
        advance(page)
    assert is_completed() == (True, True)


@pytest.mark.extended
def test_phone_shows_every_choice_of_a_prediction(page, visit):
    page.set_viewport_size(PHONE)
    visit("scenario=silent-broker&predict=1")
    expect(page.locator("button.choice")).to_have_count(3)
    for choice in page.locator("button.choice").all():
        expect(choice).to_be_in_viewport(ratio=1)
