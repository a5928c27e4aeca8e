/** Creates damaged inputs from well-formed ones. The same seed gives the same inputs. */
import { damaged, type Randomness } from '@odradek/protocol/testing';
import type { Input, Inputs } from './target.ts';

const ODD_CHARACTERS = [...'\0\t\n "\'\\,=%é\u0085\u2028\ufffd😀', '\ud800'];
const NUMBERS = ['0', '-1', '1000', '65536', '2147483648', '9007199254740993', '1e999'];

/** Returns an endless sequence. One input in eight is well-formed. */
export function* mutatedInputs<T extends Input>(
  inputs: Inputs<T>,
  randomness: Randomness,
  sizeMax: number,
): Generator<T, never> {
  for (;;) {
    let input = inputs.wellFormed(randomness);
    const defects = randomness.oneIn(8) ? 0 : 1 + randomness.below(2);
    for (let left = defects; left > 0; left--)
      input = cut(mutated(input, inputs, randomness, sizeMax), 0, sizeMax);
    yield input;
  }
}

function mutated<T extends Input>(
  input: T,
  inputs: Inputs<T>,
  randomness: Randomness,
  sizeMax: number,
): T {
  const at = randomness.below(input.length + 1);
  const end = Math.min(input.length, at + 1 + randomness.below(12));
  const [before, piece, after] = [cut(input, 0, at), cut(input, at, end), cut(input, end)];
  const word = inputs.words === undefined ? piece : randomness.pick(inputs.words);
  // Most repetitions are short, because long inputs take most of the time.
  const times = (it: T): number =>
    randomness.below((randomness.oneIn(16) ? sizeMax : 256) / Math.max(1, it.length));
  switch (randomness.below(10)) {
    case 0:
      return joined(before, word, piece, after);
    case 1:
      return joined(before, word, cut(input, at + word.length));
    case 2:
      return joined(before, repeated(piece, times(piece)), after);
    case 3:
      return joined(before, repeated(word, times(word)), piece, after);
    case 4: {
      const other = inputs.wellFormed(randomness);
      return joined(before, cut(other, randomness.below(other.length)));
    }
    default:
      if (typeof input !== 'string') return damaged(input, randomness) as T;
      const text = randomness.pick(randomness.pick([ODD_CHARACTERS, NUMBERS, ['']]));
      return joined(before, text as T, randomness.oneIn(2) ? after : cut(input, at));
  }
}

const cut = <T extends Input>(input: T, start: number, end?: number): T =>
  input.slice(start, end) as T;

/** The result is never a Buffer, whose `slice` does not copy. */
export function joined<T extends Input>(...parts: readonly T[]): T {
  if (typeof parts[0] === 'string') return parts.join('') as T;
  return new Uint8Array(Buffer.concat(parts as readonly Uint8Array[])) as T;
}

export function repeated<T extends Input>(piece: T, times: number): T {
  const count = Math.max(0, Math.floor(times));
  if (typeof piece === 'string') return piece.repeat(count) as T;
  return new Uint8Array(Buffer.alloc(piece.length * count, piece)) as T;
}
