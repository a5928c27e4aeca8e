/** The tests that every implementation of port.ts must pass. */
import type { Random } from '@odradek/ports';
import { seededRandom, seeds } from '@odradek/ports/testing';
import { describe, expect, it } from 'vitest';
import { SCAN_BYTES, type Engine, type Put, type Scan, type Table } from './port.ts';

export const ALL_KEYS = { from: '', to: '\ud7ff\ud7ff' } as const;
const PREFIXES = ['\u0001', 'a', 'a\u0001', 'A', '1', "'%", '\u0080', 'é', '\u0800', '\ud7ff'];

export const inOrder = (puts: Iterable<Put>): Put[] =>
  [...new Map(puts)].sort(([a], [b]) => (a < b ? -1 : 1));

/** `toEqual` is too slow for large values. */
function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return a.length === b.length;
}

/** Makes up writes, and knows what a table has after them. */
export class TableModel {
  readonly #values = new Map<string, Uint8Array>();
  readonly #random: Random;
  readonly #noise: Uint8Array;
  #keys: string[] = [];

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#noise = this.#random.bytes(SCAN_BYTES);
  }

  below(limit: number): number {
    return this.#random.uint32() % limit;
  }

  /** Scattered puts, and the deletion of a range. */
  puts(count: number): Put[] {
    const start = this.below(this.#keys.length + 1);
    const range = this.#keys.slice(start, start + this.below(count >> 1));
    const put = (): Put => [this.#key(), this.below(5) === 0 ? undefined : this.#value()];
    return inOrder([
      ...range.map((key): Put => [key, undefined]),
      ...Array.from({ length: count }, put),
    ]);
  }

  async write(table: Table, puts: readonly Put[]): Promise<void> {
    await table.write(puts.values());
    for (const [key, value] of puts)
      if (value === undefined) this.#values.delete(key);
      else this.#values.set(key, value);
    this.#keys = [...this.#values.keys()].sort();
  }

  check(table: Table): void {
    const keys = Array.from({ length: 40 }, () => this.#key());
    expect(keys.filter((key) => !isSame(table.get(key), this.#values.get(key)))).toEqual([]);
    for (const isBackward of [false, true]) {
      this.#checkScan(table, { ...ALL_KEYS, isBackward, count: 3 });
      for (const count of [1, 7, 500])
        this.#checkScan(table, { from: this.#key(), to: this.#key(), isBackward, count });
    }
    for (let from = ''; ;) {
      const last = this.#checkScan(table, { ...ALL_KEYS, from, count: 1000 });
      if (last === undefined) return;
      from = `${last}\u0001`;
    }
  }

  /** Returns the last key. */
  #checkScan(table: Table, scan: Scan): string | undefined {
    const found = table.scan(scan);
    const keys = this.#keys.filter((key) => key >= scan.from && key < scan.to);
    if (scan.isBackward) keys.reverse();
    const isFull = found.reduce((sum, [, value]) => sum + value.length, 0) >= SCAN_BYTES;
    expect(
      found.map(([key, value]) => (isSame(value, this.#values.get(key)) ? key : `wrong: ${key}`)),
    ).toEqual(keys.slice(0, Math.min(scan.count, isFull ? found.length : Infinity)));
    return found.at(-1)?.[0];
  }

  #key(): string {
    const number = this.below(120);
    return `${PREFIXES[this.below(PREFIXES.length)]}${number}${number === 7 ? 'é'.repeat(1100) : ''}`;
  }

  #value(): Uint8Array {
    const limit = this.below(200) === 0 ? SCAN_BYTES : [2, 20, 20, 800, 5000][this.below(5)]!;
    const start = this.below(1000);
    return this.#noise.subarray(start, start + this.below(limit));
  }
}

/** @param setup - called in each test. Its result opens an engine, always on the same storage. */
export function engineContract(name: string, setup: () => () => Engine | Promise<Engine>): void {
  const one = Uint8Array.of(1);
  const keysOf = (table: Table): string[] =>
    table.scan({ ...ALL_KEYS, count: 100 }).map(([key]) => key);

  describe(`the ${name} engine`, () => {
    it.each(seeds(2))('answers as a sorted map does (seed %i)', async (seed) => {
      const open = setup();
      const model = new TableModel(seed);
      for (let run = 0; run < 3; run++) {
        const engine = await open();
        const table = await engine.open('a-0');
        model.check(table);
        for (const count of [400, 4, 100]) {
          await model.write(table, model.puts(count));
          if (model.below(3) === 0) await table.erase();
          model.check(table);
        }
        await engine.close();
      }
    });

    it('writes nothing if taking a put throws', async () => {
      const engine = await setup()();
      const table = await engine.open('a-0');
      const model = new TableModel(1);
      function* failing(): Generator<Put> {
        yield* model.puts(300);
        throw new Error('cannot encode');
      }
      for (let round = 0; round < 2; round++) {
        await expect(table.write(failing())).rejects.toThrow('cannot encode');
        model.check(table);
        await model.write(table, model.puts(100));
        model.check(table);
      }
      await engine.close();
    });

    it('keeps a value of 8 MiB, and ends a scan with it', async () => {
      const engine = await setup()();
      const table = await engine.open('a-0');
      const huge = new Uint8Array(8 * 2 ** 20);
      for (let at = 0; at < huge.length; at += 997) huge[at] = at % 251;
      await table.write(Object.entries({ a: one, b: huge, c: huge.subarray(0, SCAN_BYTES) }));
      expect(isSame(table.get('b'), huge)).toBe(true);
      expect(keysOf(table)).toEqual(['a', 'b']);
      await engine.close();
    });

    it('clears and removes tables, open or not, and leaves the others', async () => {
      const open = setup();
      const names = ['a', 'a.b-0', 'a-wal', 'a_b-0'];
      let engine = await open();
      for (const it of names) await (await engine.open(it)).write([[it, one]]);
      await engine.close();

      engine = await open();
      const cleared = await engine.open('a.b-0');
      await cleared.clear();
      expect(keysOf(cleared)).toEqual([]);
      await cleared.write([]);
      await cleared.write([['new', one]]);
      expect(keysOf(await engine.open('a'))).toEqual(['a']);
      await engine.keepOnly(['a.b-0', 'a-wal']);
      expect(keysOf(await engine.open('a'))).toEqual([]);
      await engine.close();

      engine = await open();
      const tables = await Promise.all(names.map((it) => engine.open(it)));
      expect(tables.map(keysOf)).toEqual([[], ['new'], ['a-wal'], []]);
      await engine.close();
    });
  });
}
