import type { Topic } from '@odradek/client';

type Codec = Topic['value'];

/**
 * Decodes a value for the app's code on a server. Other readers get the same bytes, and the code may change its value in
 * place. So it gets a copy of them, unless the format is one that makes a new value anyway.
 */
export function decodeOwnValue(codec: Codec, bytes: Uint8Array, atOnce?: true): unknown {
  const serde = codec.format?.serde;
  return codec.decode(
    serde === 'json' || serde === 'string' ? bytes : new Uint8Array(bytes),
    atOnce,
  );
}
