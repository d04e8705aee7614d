// An index of the records and batches of a run: who sent each one, and where it was stored.

import { bisect, listAt } from "./arrays.js";

/** Enough for the 2,000 records that a share partition has in flight by default. */
const SHARE_CHANGES_MAX = 5000;

/** @param {Place} place */
export const placeKey = ({ partition, offset, epoch }) => `${partition}@${offset}/${epoch}`;

/** The key and value at a place, as far as the trace has them. @param {Records} records @param {Place} place */
export function contentAt(records, place) {
  const record = records.at(place);
  if (record)
    return { key: record.key ?? "", value: record.tombstone ? "null" : record.decoded || records.labelOf(record) };
  const batch = records.batchAt(place);
  return batch?.first === place.offset ? { key: batch.key ?? "", value: batch.value ?? "" } : { key: "", value: "" };
}

/**
 * A serialized value as its bytes are stored, with a dot for each byte that is not text. Undefined for a plain value.
 * @param {SentRecord | undefined} record
 */
export function storedValue(record) {
  if (!record?.payload) return undefined;
  const bytes = Uint8Array.from(record.payload.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  const text = new TextDecoder().decode(bytes);
  const isBinary = /[\p{Cc}\uFFFD]/u.test(text.replace(/[\t\n\r]/g, ""));
  if (!isBinary && (!record.decoded || record.decoded.startsWith(text))) return undefined;
  const size = (record.size ?? 0) - new TextEncoder().encode(record.key ?? "").length;
  const printable = [...bytes].map((byte) => (byte < 32 || byte > 126 ? "·" : String.fromCharCode(byte))).join("");
  return { text: isBinary ? printable : text, isBinary, size };
}

export class Records {
  /** Records of the built-in workloads, which have unique names. @type {Map<string, SentRecord>} */ byName = new Map();
  /** By partition and client, in order of sending. @type {Map<string, SentRecord[]>} */ #sent = new Map();
  /** @type {Map<string, SentRecord>} */ #byPlace = new Map();
  /** By partition and epoch, in offset order. @type {Map<string, Batch[]>} */ #byEpoch = new Map();
  /** By partition, in time order. @type {Map<string, Batch[]>} */ #batches = new Map();
  /** @type {Map<string, RecordEvent[]>} */ #touches = new Map();
  /** @type {Map<string, Place[]>} */ #repeated = new Map();
  /** By partition and group. @type {Map<string, (Offsets & ShareState & {index: number})[]>} */ #shares = new Map();
  /** @type {Map<string, number>} */ #counts = new Map();

  /** @param {Json} row @param {number} index @param {number} t @param {string} node */
  add([partition, first, end, epoch, name, action, detail], index, t, node) {
    if (action === "batch") {
      this.#addBatch(partition, { t, first, end, epoch, ...detail });
      return;
    }
    if (action === "share") {
      listAt(this.#shares, `${partition}/${detail.group}`).push({ index, first, end, ...detail });
      return;
    }
    if (!name) {
      listAt(this.#touches, partition).push({ index, node, first, end, epoch, action });
      return;
    }
    if (action === "send" && !this.byName.has(name)) {
      const sent = this.sentBy(node, partition);
      const number = this.#counts.get(node) ?? 0;
      this.#counts.set(node, number + 1);
      const record = {
        name,
        number,
        client: node,
        partition,
        sequence: sent.length,
        sent: t,
        places: [],
        frames: [],
        ...detail,
      };
      sent.push(record);
      this.byName.set(name, record);
    }
    const record = this.byName.get(name);
    if (!record) return;
    record.frames.push(index);
    if (action === "ack") record.acked ??= t;
    if (action === "fail") record.failed = t;
    if (first >= 0) this.#place(record, { partition, offset: first, epoch });
  }

  /** @param {string} partition @param {Batch} batch */
  #addBatch(partition, batch) {
    if (batch.first === 0) this.#byEpoch.delete(`${partition}/${batch.epoch}`); // the topic may have been created again
    listAt(this.#byEpoch, `${partition}/${batch.epoch}`).push(batch);
    this.batches(partition).push(batch);
    for (let offset = batch.first; offset < batch.first + (batch.copies ?? 0); offset++)
      this.repeated(partition).push({ partition, offset, epoch: batch.epoch });
    // The broker reports the first record of a batch. The others follow in the order in which they were sent.
    const first = this.byName.get(batch.value ?? "");
    if (!first || first.client !== batch.client || first.partition !== partition) return;
    const sent = this.sentBy(first.client, partition).slice(first.sequence, first.sequence + batch.end - batch.first);
    for (const [i, record] of sent.entries()) {
      if (record.failed !== undefined) break;
      this.#place(record, { partition, offset: batch.first + i, epoch: batch.epoch });
    }
  }

  /** @param {SentRecord} record @param {Place} place */
  #place(record, place) {
    const key = placeKey(place);
    if (this.#byPlace.has(key)) return;
    this.#byPlace.set(key, record);
    record.places.push(place);
    // Copies can become known in any order, so the first one is a candidate too.
    if (record.places.length > 1) {
      for (const copy of record.places.length === 2 ? record.places : [place]) this.repeated(copy.partition).push(copy);
    }
  }

  /** Each producer numbers its records from 0, so the label names the producer if there are several. @param {SentRecord} record */
  labelOf({ client, number }) {
    return `${this.#counts.size > 1 ? client : ""}#${number}`;
  }

  /** The number of characters in the longest label. */
  get labelLength() {
    const lengths = [...this.#counts].map(([client, sent]) => `${this.#counts.size > 1 ? client : ""}#${sent}`.length);
    return Math.max(0, ...lengths);
  }

  /** @param {string} client @param {string} partition */
  sentBy(client, partition) {
    return listAt(this.#sent, `${partition}/${client}`);
  }

  /** @param {string} partition */
  batches(partition) {
    return listAt(this.#batches, partition);
  }

  /** The places of records that were appended more than once. @param {string} partition */
  repeated(partition) {
    return listAt(this.#repeated, partition);
  }

  /** @param {Place} place */
  at(place) {
    return this.#byPlace.get(placeKey(place));
  }

  /** @param {Place} place */
  batchAt({ partition, offset, epoch }) {
    const batches = this.#byEpoch.get(`${partition}/${epoch}`) ?? [];
    const batch = batches[bisect(batches, (one) => one.first <= offset) - 1];
    return batch && offset < batch.end ? batch : undefined;
  }

  /** What brokers did with the record at a place. @param {Place} place */
  touches({ partition, offset, epoch }) {
    const touches = listAt(this.#touches, partition).filter(
      (one) => one.epoch === epoch && one.first <= offset && offset < one.end,
    );
    // Each further loss in the partition repeats the earlier ones.
    const loss = touches.find(({ action }) => action === "lose");
    return touches.filter((one) => one.action !== "lose" || one === loss);
  }

  /** The earlier places at which this record was stored too. @param {Place} place */
  earlierCopies(place) {
    const record = this.at(place);
    if (record) return record.places.filter((one) => one.partition === place.partition && one.offset < place.offset);
    const batch = this.batchAt(place);
    return batch?.repeats && place.offset < batch.first + (batch.copies ?? 0)
      ? [{ ...batch.repeats, offset: batch.repeats.offset + place.offset - batch.first }]
      : [];
  }

  /**
   * The state of each record from an offset on that a share group had received by a frame.
   * @param {string} partition @param {string} group @param {number} index @param {number} time @param {number} from
   */
  shareStates(partition, group, index, time, from) {
    const changes = listAt(this.#shares, `${partition}/${group}`);
    const last = bisect(changes, (change) => change.index <= index);
    /** @type {Map<number, ShareState>} */ const states = new Map();
    for (const change of changes.slice(Math.max(0, last - SHARE_CHANGES_MAX), last)) {
      const isExpired = (change.until ?? Infinity) <= time;
      const state = isExpired ? { ...change, state: change.is_last ? "archived" : "released" } : change;
      for (let offset = Math.max(from, change.first); offset < change.end; offset++) states.set(offset, state);
    }
    return states;
  }

  /** Resolves a selection, which is a record's name or a place key. @param {string} selection */
  find(selection) {
    const record = this.byName.get(selection);
    if (record) return { record, places: record.places };
    const [, partition, offset, epoch] = selection.match(/^(.+)@(\d+)\/(-?\d+)$/) ?? [];
    return { record, places: partition ? [{ partition, offset: Number(offset), epoch: Number(epoch) }] : [] };
  }
}
