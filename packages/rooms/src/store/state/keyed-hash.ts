/** Users choose the names of rooms and keys. Without the secret key they cannot make two of them collide. */
import { remembering } from './remembering.ts';

export const NO_AUTHOR = 0;

export type HashKey = readonly [number, number];

/**
 * HalfSipHash-2-4 of the UTF-16 code units of `text`, with as many words of output as `into` has. Each word behind the
 * first takes four more rounds, as the second does in the original.
 */
export function hashText(key0: number, key1: number, text: string, into: Uint32Array): void {
  let v0 = key0 | 0;
  let v1 = key1 ^ 0xee;
  let v2 = key0 ^ 0x6c79_6765;
  let v3 = key1 ^ 0x7465_6462;
  const { length } = text;
  const inputs = (length >>> 1) + 1;
  for (let step = 0; step < inputs + into.length; step++) {
    let word = 0;
    if (step < inputs - 1) word = text.charCodeAt(2 * step) | (text.charCodeAt(2 * step + 1) << 16);
    else if (step < inputs) word = (length << 25) | (length & 1 ? text.charCodeAt(length - 1) : 0);
    else if (step === inputs) v2 ^= 0xee;
    else v1 ^= 0xdd;
    v3 ^= word;
    for (let rounds = step < inputs ? 2 : 4; rounds > 0; rounds--) {
      v0 = (v0 + v1) | 0;
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
      v0 = (v0 << 16) | (v0 >>> 16);
      v2 = (v2 + v3) | 0;
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
      v2 = (v2 << 16) | (v2 >>> 16);
    }
    v0 ^= word;
    if (step >= inputs) into[step - inputs] = v1 ^ v3;
  }
}

/** A method that returns an array returns the same one every time. Use it before the next call. */
export class Hashes {
  readonly #key: HashKey;
  readonly #room = new Uint32Array(3);
  readonly #writer = new Uint32Array(3);

  readonly #name = new Uint32Array(2);
  #lastRoom: string | undefined;

  constructor(key: HashKey) {
    this.#key = key;
  }

  room(room: string): Uint32Array {
    if (room !== this.#lastRoom) hashText(this.#key[0], this.#key[1], room, this.#room);
    this.#lastRoom = room;
    return this.#room;
  }

  writer(room: string, writer: string): Uint32Array {
    const ofRoom = this.room(room);
    hashText(this.#key[0] ^ ofRoom[0]!, this.#key[1] ^ ofRoom[1]!, writer, this.#writer);
    this.#writer[2]! ^= ofRoom[2]!;
    return this.#writer;
  }

  /** 52 bits, so that the difference of two is a safe integer. */
  readonly author: (author: string | null) => number = remembering((author) => {
    if (author === null) return NO_AUTHOR;
    hashText(this.#key[0], this.#key[1], author, this.#name);
    return 1 + this.#name[0]! * 2 ** 20 + (this.#name[1]! >>> 12);
  });

  rowKey(key: string): number {
    hashText(this.#key[0], this.#key[1], key, this.#name);
    return this.#name[0]!;
  }
}
