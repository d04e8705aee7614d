"""Finds text that a reader of the page cannot read: broken words, overlapping labels and missing values."""

_TEXTS = """
  const scope = document.querySelector(":popover-open, dialog[open]") ?? document.body;
  const walker = document.createTreeWalker(scope, NodeFilter.SHOW_TEXT), nodes = [];
  while (walker.nextNode()) {
    const { data, parentElement: parent } = walker.currentNode;
    const isForScreenReaders = parent.getBoundingClientRect().width <= 1;
    const isDrawn = !parent.closest("title, textarea") && parent.checkVisibility({ visibilityProperty: true });
    if (data.trim() && isDrawn && !isForScreenReaders) nodes.push(walker.currentNode);
  }
  const linesOf = (node, start = 0, end = node.length) => {
    const range = new Range();
    range.setStart(node, start);
    range.setEnd(node, end);
    return [...range.getClientRects()].filter((box) => box.width > 0);
  };
"""

# A line may end at a hyphen or a slash. A token of more than 40 characters, such as a hash, has to wrap somewhere.
_BROKEN_WORDS = r"""
  return nodes.filter((node) => linesOf(node).length > 1).flatMap((node) =>
    [...node.data.matchAll(/[\p{L}\p{N}]+([._][\p{L}\p{N}]+)*/gu)]
      .filter(({ 0: word, index }) =>
        word.length <= 40 && new Set(linesOf(node, index, index + word.length).map((box) => box.top)).size > 1)
      .map(([word]) => `${word} / broken across lines`));
"""

_OVERLAPS = """
  // A glyph fills only the middle of its line's height.
  const inked = ({ left, right, top, bottom, height }) =>
    ({ left: left + 1, right: right - 1, top: top + height / 4, bottom: bottom - height / 5 });
  const common = (a, b) => ({
    left: Math.max(a.left, b.left), right: Math.min(a.right, b.right),
    top: Math.max(a.top, b.top), bottom: Math.min(a.bottom, b.bottom),
  });
  const isEmpty = (box) => box.left >= box.right || box.top >= box.bottom;
  // What is scrolled out of an element can overlap only other content of that element.
  const clipsOf = (element) => !element ? [] :
    [...(getComputedStyle(element).overflow === "visible" ? [] : [element]), ...clipsOf(element.parentElement)];
  const shown = ({ box, clips }, other) => clips.filter((clip) => !other.clips.includes(clip))
    .reduce((rest, clip) => common(rest, clip.getBoundingClientRect()), box);
  // A result scrolls behind its opaque bar of buttons.
  const barOf = ({ node }) => node?.parentElement.closest(".next-steps") ?? null;
  const overlap = (a, b) =>
    !isEmpty(common(a.box, b.box)) && barOf(a) === barOf(b) && !isEmpty(common(shown(a, b), shown(b, a)));
  const labels = nodes.flatMap((node) => {
    const parent = node.parentElement, picture = parent.closest("svg"), clips = clipsOf(parent);
    const isMarker = parent.previousElementSibling?.matches("path.callout"); // it is opaque
    return linesOf(node).map(inked).map(({ left, right, top, bottom }) => {
      const [x, y] = isMarker ? [5, 4] : [0, 0];
      const box = { left: left - x, right: right + x, top: top - y, bottom: bottom + y };
      return { node, words: node.data, box, picture, clips, isMarker };
    });
  });
  // The playhead may pass over the timeline's labels.
  const lines = [...scope.querySelectorAll("#stage path.watermark")]
    .map((line) => ({ words: "a line", box: line.getBoundingClientRect(), clips: clipsOf(line) }));
  const isOutside = ({ picture, box }) => {
    const edges = picture?.closest("main, footer, dialog")?.getBoundingClientRect();
    return edges && (box.left < edges.left || box.right > edges.right);
  };
  return labels.flatMap((label, index) => [
    ...[...labels.slice(0, index), ...(label.isMarker ? [] : lines)]
      .filter((other) => other.node !== label.node && overlap(label, other))
      .map((other) => `${label.words} / ${other.words}`),
    ...(isOutside(label) ? [`${label.words} / the edge`] : []),
  ]);
"""

_MISSING_VALUES = r"""
  const attributes = [...scope.querySelectorAll("[aria-label], [title], input, textarea, title")]
    .flatMap((one) => [one.ariaLabel, one.title, one.value, one.matches("title") && one.textContent]);
  return [...nodes.map((node) => node.data), ...attributes]
    .filter((text) => text && /\bundefined\b|\bNaN\b|\[object /.test(text))
    .map((text) => `${text} / a missing value`);
"""

_PROBLEMS = "() => {{ {} return [{}].flatMap((find) => find()); }}".format(
    _TEXTS, ", ".join(f"() => {{ {body} }}" for body in (_BROKEN_WORDS, _OVERLAPS, _MISSING_VALUES))
)

_LESSON_PROBLEMS = """() => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const distance = ({ x, y }, { left, right, top, bottom }) =>
    Math.hypot(Math.max(left - x, 0, x - right), Math.max(top - y, 0, y - bottom));
  const markers = all("#stage path.callout").flatMap((marker) => {
    const [x, y] = marker.getAttribute("d").split("M").at(-1).split("L")[0].split(" ").map(Number);
    const tip = new DOMPoint(x, y).matrixTransform(marker.getScreenCTM());
    const isTouching = all("#stage :is(text, circle, rect, path)")
      .filter((shape) => !shape.matches(".wash, .faulted, .hit, .link, .callout, .callout + *"))
      .some((shape) => distance(tip, shape.getBoundingClientRect()) <= 6);
    return isTouching ? [] : "a marker / points at nothing";
  });
  const covered = all("#stage text.halo.inert").filter((label) =>
    all("#stage path.message").some((message) => {
      const { x, y, width, height } = message.getBoundingClientRect();
      return distance({ x: x + width / 2, y: y + height / 2 }, label.getBoundingClientRect()) < 7;
    }));
  const shortened = all(".details .sequence-picture text").filter((label) => label.textContent.endsWith("…"));
  const edge = document.querySelector("main").getBoundingClientRect().bottom;
  const cutOff = all("#differences svg").filter((chart) => chart.getBoundingClientRect().bottom > edge + 1);
  return [
    ...markers,
    ...covered.map((label) => `${label.textContent} / touches a message`),
    ...shortened.map((label) => `${label.textContent} / shortened`),
    ...cutOff.map((chart) => `${chart.ariaLabel} / cut off by the footer`),
  ];
}"""


def lesson_problems(page):
    """Return the markers that point at nothing, and the labels of messages and the charts that are not shown whole."""
    return page.evaluate(_LESSON_PROBLEMS)


def illegible(page):
    """Return the problems of the open dialog or menu, or else of the whole page."""
    return page.evaluate(_PROBLEMS)
