// The search of course/lookup/search.py, which explains it and supplies its tables. A test compares the two.

/** @typedef {{lesson: string, number: number, variant: string, at_s: number, view: string, focus: string}} AnswerLink */
/**
 * @typedef {{name: string, kind: string, title: string, summary: string, heading: string, body: string,
 *   link: AnswerLink | null}} Page
 */
/** @typedef {{name: string, kind: string, text: string, remark: string, shown_in: Record<string, string>}} Definition */
/** @typedef {{definition: Definition, words: string[], isExact: boolean}} Mention */
/**
 * @typedef {{pages: Page[], definitions: Definition[], names: Record<string, number>, rewrites: string[][],
 *   suffix: string, stop_words: string[], synonyms: Record<string, string>, limits: Record<string, number>,
 *   weights: Record<string, number>, basic_terms: string[]}} Index
 */

/**
 * A query may have a word such as "constructor", which every object inherits.
 * @template T @param {Record<string, T>} table @param {string} key
 */
export const ownValue = (table, key) => (Object.hasOwn(table, key) ? table[key] : undefined);

/** @param {Index} index @param {string} text @returns {string[]} */
function splitWords({ rewrites }, text) {
  let rewritten = text.toLowerCase();
  for (const [pattern, replacement] of rewrites) rewritten = rewritten.replace(new RegExp(pattern, "g"), replacement);
  return rewritten.match(/[a-z0-9]+/g) ?? [];
}

/** @param {Index} index @param {string} text */
const stems = (index, text) =>
  splitWords(index, text)
    .filter((word) => !index.stop_words.includes(word))
    .map((word) => word.replace(new RegExp(index.suffix), ""))
    .map((stem) => ownValue(index.synonyms, stem) ?? stem);

/** @param {Index} index @param {string} phrase */
function countsOf({ pages, weights }, phrase) {
  const countIn = (/** @type {string} */ text) => text.split(` ${phrase} `).length - 1;
  const meanLength = pages.reduce((sum, page) => sum + page.body.length, 0) / pages.length;
  return pages.map(
    ({ heading, body }) =>
      weights.heading * countIn(heading) + (countIn(body) * meanLength) / Math.max(body.length, meanLength),
  );
}

/** @param {number[]} counts */
const rarityOf = (counts) => Math.log((counts.length + 1) / (counts.filter(Boolean).length + 0.5));
/** @param {Definition} definition */
const isErrorOrConfig = ({ kind }) => kind === "error" || kind === "config";

/** @param {Index} index @param {string[]} words */
function mentionsIn(index, words) {
  /** @type {Mention[]} */ const found = [];
  for (let start = 0; start < words.length; start++) {
    for (let end = Math.min(words.length, start + index.limits.name_words); end > start; end--) {
      const key = words.slice(start, end).join("");
      const position = ownValue(index.names, key) ?? ownValue(index.names, key.replace(/s$/, ""));
      if (position === undefined) continue;
      const definition = index.definitions[position];
      const isWholeQuery = words.toSpliced(start, end - start).every((word) => index.stop_words.includes(word));
      const isExact = isWholeQuery || isErrorOrConfig(definition);
      if (isExact || definition.kind === "term") found.push({ definition, words: words.slice(start, end), isExact });
      start = end - 1;
      break;
    }
  }
  return found;
}

/** @param {Index} index @param {string} text */
export function search(index, text) {
  const { limits, weights } = index;
  const query = text.slice(0, limits.query_length);
  let mentions = mentionsIn(index, splitWords(index, query));
  const named = mentions.flatMap((mention) => mention.words);
  const others = [...new Set(splitWords(index, query))].filter((word) => !named.includes(word));
  const exactMentions = mentions.filter((mention) => mention.isExact);
  if (mentions.some((mention) => mention.definition.kind === "error")) mentions = exactMentions;
  /** @param {Mention[]} chosen */
  const firstDefinitions = (chosen) =>
    [...new Set(chosen.map((mention) => mention.definition))].slice(0, limits.definitions);
  const exact = firstDefinitions(exactMentions);

  const explained = exact.filter(isErrorOrConfig).flatMap((one) => stems(index, one.text));
  const phrases = new Map(explained.map((stem) => [stem, weights.definition]));
  const queryStems = stems(index, query);
  for (const stem of queryStems) phrases.set(stem, 1);
  for (const [i, stem] of queryStems.slice(1).entries()) phrases.set(`${queryStems[i]}  ${stem}`, weights.pair);
  const scored = index.pages.map((page) => ({
    page,
    score: weights.exact * exact.filter((one) => Object.hasOwn(one.shown_in, page.name)).length,
  }));
  for (const [phrase, weight] of phrases) {
    const counts = countsOf(index, phrase);
    const rarity = rarityOf(counts);
    for (const [i, count] of counts.entries())
      scored[i].score += (weight * rarity * count) / (count + weights.saturation);
  }
  const ranked = scored.filter((one) => one.score).sort((a, b) => b.score - a.score);
  const pages = ranked.slice(0, limits.pages).map(({ page }) => page);

  const hasOnlyNames = others.every((word) => index.stop_words.includes(word));
  let subjects = mentions;
  if (!hasOnlyNames) {
    const isAnswered = pages[0]?.kind === "question";
    const terms = mentions.filter(({ definition }) => !index.basic_terms.includes(definition.name));
    subjects = isAnswered ? [] : terms.slice(0, 1);
  }
  return { definitions: firstDefinitions([...exactMentions, ...subjects]), pages };
}
