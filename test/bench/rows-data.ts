/** The rows of the scenario `million-rows`. Each has a number, which decides its room, key, author and value. */
import { seededRandom } from '@odradek/ports/testing';

/** BENCH_ROWS makes a trial shorter. It needs at least 30,000. */
export const ROWS = Number(process.env['BENCH_ROWS'] ?? 1_000_000);
export const TOPIC = 'issues';
/** The number of rows, by the name of the room. All other rows are in small rooms. */
export const SIZES = { large: Math.floor(ROWS / 10), listed: 5000, deleted: 400 } as const;
export const SMALL_ROWS = 200;
export const SMALL_ROOMS = Math.floor(
  (ROWS - SIZES.large - SIZES.listed - SIZES.deleted) / SMALL_ROWS,
);
export const ERASED_AUTHOR = 'user-7';
export const ROWS_OF_AUTHOR = 40;

const NAMED_ROOMS = Object.entries(SIZES);

export interface Row {
  readonly room: string;
  /** Without it, the row is one of the topic itself. */
  readonly table?: string;
  readonly key: string;
  readonly author: string;
  /** About 300 bytes of JSON. */
  readonly value: object;
}

export const smallRoom = (number: number): string => `small-${number}`;

function placeOf(number: number): readonly [room: string, index: number] {
  for (const [room, size] of NAMED_ROOMS) {
    if (number < size) return [room, number];
    number -= size;
  }
  return [smallRoom(Math.floor(number / SMALL_ROWS)), number % SMALL_ROWS];
}

export function rowOf(number: number): Row {
  const [room, index] = placeOf(number);
  const author = `user-${number % Math.floor(ROWS / ROWS_OF_AUTHOR)}`;
  const value = { number, state: 'open', votes: 0, text: ''.padEnd(250, `issue ${number} `) };
  return { room, key: `key-${index}`, author, value };
}

/** All rows in groups of `count`, always in the same random order. Compaction leaves such an order of random updates. */
export function* shuffledRows(count: number): Generator<Row[]> {
  const [order, random] = [new Uint32Array(ROWS), seededRandom(1)];
  for (let number = 0; number < ROWS; number++) {
    const at = random.uint32() % (number + 1);
    order[number] = order[at]!;
    order[at] = number;
  }
  for (let at = 0; at < ROWS; at += count) yield Array.from(order.subarray(at, at + count), rowOf);
}
