"""Finds what is illegible in each step of a lesson."""

from tests.ui.legibility import illegible, lesson_problems

PROJECTOR = {"width": 1280, "height": 720}

WRONG_SIZES = """() => {
  const sizeOf = (element) => parseFloat(getComputedStyle(element).fontSize) * (element.getScreenCTM?.().a ?? 1);
  const hasText = (element) => [...element.childNodes].some((node) => node instanceof Text && node.data.trim());
  const point = document.querySelector(".point") ?? document.querySelector("#headline");
  return [...document.querySelectorAll(":is(main, aside, footer) :not(title)")]
    .filter((element) => hasText(element) && element.checkVisibility() && !point.contains(element))
    .filter((element) => sizeOf(element) < 11.95 || sizeOf(element) >= sizeOf(point))
    .map((element) => `${element.textContent} / ${sizeOf(element).toFixed(1)} px`);
}"""

CLIPPED = """() => [...document.querySelectorAll("main :is(text, p, li, td), .point")].flatMap((element) => {
  const excess = element.getBoundingClientRect().bottom - element.closest("main, .text").getBoundingClientRect().bottom;
  return excess > 2 ? [`${element.textContent} / ${Math.round(excess)} px too low`] : [];
})"""


def problems_of(page):
    """The last step shows all controls and figures, so it may scroll."""
    is_guided = page.locator("#next").count() > 0
    problems = illegible(page) + lesson_problems(page) + page.evaluate(WRONG_SIZES)
    return problems + (page.evaluate(CLIPPED) if is_guided else [])
