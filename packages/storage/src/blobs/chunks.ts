export const sizeOf = (chunks: readonly Uint8Array[]): number =>
  chunks.reduce((sum, { length }) => sum + length, 0);

export function copyOf(chunks: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(sizeOf(chunks));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}

export async function* streamOf(...chunks: readonly Uint8Array[]): AsyncIterable<Uint8Array> {
  yield* chunks.filter(({ length }) => length > 0);
}

/** The error by which a `BlobStore` says that it is full. */
export const storeFull = (message: string, cause?: unknown): Error =>
  Object.assign(new Error(message, { cause }), { code: 'ENOSPC' });
