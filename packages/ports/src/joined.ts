/** Puts chunks of bytes together. */

/** A single chunk is returned as it is, so the result may share its memory. */
export const joined = (chunks: readonly Uint8Array[]): Uint8Array =>
  chunks.length === 1 ? chunks[0]! : joinedCopy(chunks);

/** The result always has memory of its own. */
export function joinedCopy(chunks: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    whole.set(chunk, at);
    at += chunk.length;
  }
  return whole;
}
