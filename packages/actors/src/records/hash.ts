/** 53 bits, and never 0. Stored actors have such hashes, so the function must not change. */
export function hashOf(key: Uint8Array): number {
  let [low, high] = [0x811c9dc5, 0x2545f491];
  for (const byte of key) {
    low = Math.imul(low ^ byte, 0x9e3779b1);
    high = Math.imul(high ^ byte, 0x85ebca6b);
    low ^= low >>> 15;
    high ^= high >>> 13;
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0) || 1;
}
