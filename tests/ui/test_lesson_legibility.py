"""No text overlaps other text, a line or the edge of the picture, at any step of any lesson."""

import pytest
from tests.ui.test_lesson_views import advance, open_lesson, pytestmark, rendered  # noqa: F401

from fencepost.scenario.library import known_scenarios

LESSONS = [known.name for known in known_scenarios() if known.is_lesson]

COLLISIONS = """() => [...document.querySelectorAll("#stage svg, #timeline")].flatMap((picture) => {
  // A glyph fills only the middle of its line's height.
  const inked = (text) => {
    const { left, right, top, bottom, height } = text.getBoundingClientRect();
    return { left: left + 1, right: right - 1, top: top + height / 4, bottom: bottom - height / 5 };
  };
  const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
  const elements = [...picture.querySelectorAll("text")];
  const texts = elements.map((text) => ({ words: text.textContent, box: inked(text) }));
  const marker = picture.querySelector("path.callout");
  // The playhead may pass over the timeline's labels, and the step's marker is opaque.
  const lines = picture.id === "timeline" ? [] : [...picture.querySelectorAll("path.watermark")];
  const obstacles = lines.map((line) => ({ words: "a line", box: line.getBoundingClientRect() }));
  if (marker) {
    const [own] = texts.splice(elements.indexOf(marker.nextSibling), 1);
    const { left, right, top, bottom } = own.box;
    obstacles.push({ words: own.words, box: { left: left - 5, right: right + 5, top: top - 4, bottom: bottom + 4 } });
  }
  const { left, right } = picture.closest("main, footer").getBoundingClientRect();
  return texts.flatMap(({ words, box }, index) => [
    ...[...texts.slice(0, index), ...obstacles]
      .filter((other) => overlap(box, other.box))
      .map((other) => `${words} / ${other.words}`),
    ...(box.left < left || box.right > right ? [`${words} / the edge`] : []),
  ]);
})"""


@pytest.mark.parametrize("lesson", LESSONS)
def test_no_text_is_covered_at_any_step(open_lesson, lesson):  # noqa: F811
    page, found = open_lesson(lesson, 0), {}
    while True:
        rendered(page)
        if collisions := page.evaluate(COLLISIONS):
            found[page.locator(".counter").inner_text()] = collisions
        if not page.locator("#next").count():
            break
        is_change = "change" in page.locator("#next").inner_text()
        advance(page)
        if is_change:
            page.wait_for_selector("#figures")
    assert found == {}
