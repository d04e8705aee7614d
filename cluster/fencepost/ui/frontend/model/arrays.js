// Searching and summing.

/**
 * Binary search: the number of leading items for which `isBefore` holds.
 * @template T
 * @param {T[]} items @param {(item: T) => boolean} isBefore
 */
export function bisect(items, isBefore) {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(items[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * The list that a map holds for a key, created on first use.
 * @template K, T
 * @param {Map<K, T[]>} map @param {K} key
 */
export function listAt(map, key) {
  let list = map.get(key);
  if (!list) {
    list = [];
    map.set(key, list);
  }
  return list;
}

/** @param {number[]} values */
export const sum = (values) => values.reduce((total, value) => total + value, 0);
/** @param {number} value @param {number} low @param {number} high */
export const clamp = (value, low, high) => Math.max(low, Math.min(high, value));
