import { Reader } from '@odradek/protocol/reader';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { writeVarlong } from '@odradek/protocol/varint';

export interface Codec<Value> {
  encode(value: Value): Uint8Array;
  decode(bytes: Uint8Array): Value;
}

export const BYTES: Codec<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes };

export const jsonCodec = <Value>(): Codec<Value> => ({
  encode: (value) => utf8Encode(JSON.stringify(value)),
  decode: (bytes) => JSON.parse(utf8Decode(bytes)) as Value,
});

const VARLONG_BYTES_MAX = 10;
let scratch = new Uint8Array(0);

/** Stores each integer as its difference from the one that is `width` places earlier. That must be a safe integer. */
export const integersCodec = <Value extends readonly number[]>(width: number): Codec<Value> => ({
  encode(numbers) {
    if (scratch.length < VARLONG_BYTES_MAX * numbers.length)
      scratch = new Uint8Array(VARLONG_BYTES_MAX * numbers.length);
    let end = 0;
    for (let at = 0; at < numbers.length; at++)
      end = writeVarlong(scratch, end, numbers[at]! - (at < width ? 0 : numbers[at - width]!));
    return scratch.slice(0, end);
  },
  decode(bytes) {
    const reader = new Reader(bytes);
    const numbers: number[] = [];
    for (let at = 0; reader.bytesLeft > 0; at++)
      numbers.push(reader.varlong() + (at < width ? 0 : numbers[at - width]!));
    return numbers as readonly number[] as Value;
  },
});
