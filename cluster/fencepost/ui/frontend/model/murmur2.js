// The hash of Kafka's default partitioner, to show how a key maps to its partition.

const SEED = 0x9747b28c;
const MULTIPLIER = 0x5bd1e995;

/** MurmurHash2 of a UTF-8 key, with the sign bit cleared as in the Java client. @param {string} key */
export function murmur2(key) {
  const bytes = new TextEncoder().encode(key);
  const words = new DataView(bytes.buffer);
  const whole = bytes.length - (bytes.length % 4);
  let hash = SEED ^ bytes.length;
  for (let i = 0; i < whole; i += 4) {
    const word = Math.imul(words.getInt32(i, true), MULTIPLIER);
    hash = Math.imul(hash, MULTIPLIER) ^ Math.imul(word ^ (word >>> 24), MULTIPLIER);
  }
  for (let i = whole; i < bytes.length; i++) hash ^= bytes[i] << (8 * (i - whole));
  if (whole < bytes.length) hash = Math.imul(hash, MULTIPLIER);
  hash = Math.imul(hash ^ (hash >>> 13), MULTIPLIER);
  return (hash ^ (hash >>> 15)) & 0x7fffffff;
}
