import { Reader } from '@odradek/protocol/reader';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { varlongBytes, writeVarlong } from '@odradek/protocol/varint';

export interface Codec<Value> {
  encode(value: Value): Uint8Array;
  decode(bytes: Uint8Array): Value;
}

export const BYTES: Codec<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes };

export const jsonCodec = <Value>(): Codec<Value> => ({
  encode: (value) => utf8Encode(JSON.stringify(value)),
  decode: (bytes) => JSON.parse(utf8Decode(bytes)) as Value,
});

/** Stores each integer as its difference from the one that is `width` places earlier. That must be a safe integer. */
export const integersCodec = <Value extends readonly number[]>(width: number): Codec<Value> => ({
  encode(numbers) {
    const deltas = numbers.map((it, at) => (at < width ? it : it - numbers[at - width]!));
    const bytes = new Uint8Array(deltas.reduce((sum, it) => sum + varlongBytes(it), 0));
    let at = 0;
    for (const delta of deltas) at = writeVarlong(bytes, at, delta);
    return bytes;
  },
  decode(bytes) {
    const reader = new Reader(bytes);
    const numbers: number[] = [];
    for (let at = 0; reader.bytesLeft > 0; at++)
      numbers.push(reader.varlong() + (at < width ? 0 : numbers[at - width]!));
    return numbers as readonly number[] as Value;
  },
});
