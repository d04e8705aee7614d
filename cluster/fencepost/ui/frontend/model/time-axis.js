// The time axis of the player and its charts. As in the report, a long overtime is compressed into the last third.

import { SECOND } from "../format.js";
import { clamp } from "./arrays.js";

const DURATION_SHARE_MIN = 2 / 3;

/**
 * When a run's overtime began and its load stopped, or null without overtime.
 * A run that 0.10.0 saved has neither time, because its trace ends without overtime.
 * @param {Player} player
 */
export function overtimeOf({ end, zero }) {
  const { from_s: from = 0, load_until_s: loadUntil = 0 } = end?.overtime ?? {};
  return from ? { from: zero + from * SECOND, loadUntil: zero + loadUntil * SECOND } : null;
}

/**
 * Converts between times and shares of the width. `compression` is how many times smaller the scale of overtime is.
 * @param {number} start @param {number} end
 */
export function timeAxis(start, end, overtime = end) {
  const room = (overtime - start) * (1 / DURATION_SHARE_MIN - 1);
  const compression = room > 0 ? Math.max(1, (end - overtime) / room) : 1;
  const from = compression > 1 ? overtime : end;
  /** @param {number} t @param {number} factor */
  const scaled = (t, factor) => (t > from ? from + (t - from) * factor : t);
  const span = scaled(end, 1 / compression) - start;
  return {
    compression,
    /** Where the compressed part begins. Without one, this is the end. */
    from,
    /** The time that the whole width would cover at the scale of the duration. */
    span,
    /** @param {number} t */
    share: (t) => clamp((scaled(t, 1 / compression) - start) / Math.max(1, span), 0, 1),
    /** @param {number} share */
    timeAt: (share) => scaled(start + clamp(share, 0, 1) * span, compression),
  };
}
