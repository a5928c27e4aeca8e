/** The writes of each writer in a room, by which a repeated one is recognised. They outlive their records. */
import { EVERYTHING, endOfNumber, numberKey } from '../table/keys.ts';
import { Lists, type Steps } from '../table/lists.ts';
import { SPACES, type Shared } from './layout.ts';

const MINUTE_MS = 60_000;
const OLD_WRITES_MAX = 1024;

type Write = readonly [sequence: number, offset: number, isRefused: number, minute: number];

/** 'passed': the write is not in the log, but a later one of the same writer in the same room is. */
export type EarlierWrite = { readonly offset: number } | 'refused' | 'passed' | undefined;

/** 94 bits, as the index of earlier versions had. */
const nameOf = (hash: ArrayLike<number>): string =>
  numberKey(hash[0]! * 2 ** 16 + (hash[1]! >>> 16)) +
  numberKey((hash[1]! & 0xffff) * 2 ** 30 + (hash[2]! >>> 2));

export class Writes {
  readonly #shared: Shared;
  readonly #lists: Lists<Write>;

  constructor(shared: Shared) {
    this.#shared = shared;
    this.#lists = new Lists<Write>(shared.table, SPACES.writes, 4);
  }

  /** Sequences mostly increase for a writer, but need not. */
  add(
    room: string,
    writer: string,
    sequence: number,
    offset: number,
    isRefused = false,
    appliedMs: number = this.#shared.clock.wallTimeMs(),
  ): void {
    const minute = Math.floor(appliedMs / MINUTE_MS);
    this.#lists.put(this.#nameOf(room, writer), [sequence, offset, Number(isRefused), minute]);
  }

  /** `hash` is a result of `Hashes.writer`. It is much quicker in the order of the sequences. */
  inherit(hash: ArrayLike<number>, write: Write): void {
    this.#lists.put(nameOf(hash), write);
  }

  find(room: string, writer: string, sequence: number): EarlierWrite {
    const range = { after: sequence - 1, before: Infinity };
    const [write] = this.#lists.read(this.#nameOf(room, writer), range, 1);
    if (write === undefined) return undefined;
    if (write[0] !== sequence) return 'passed';
    return write[2] ? 'refused' : { offset: write[1] };
  }

  /** How many of the first `countMax` writes from `first` on, and in front of `before`, are not refused. */
  countStored(
    room: string,
    writer: string,
    first: number,
    before: number,
    countMax: number,
  ): number {
    const writes = this.#lists.read(
      this.#nameOf(room, writer),
      { after: first - 1, before },
      countMax,
    );
    return writes.filter(([, , isRefused]) => !isRefused).length;
  }

  /** The first `count` writes behind the sequence `after`. */
  following(room: string, writer: string, after: number, count: number): readonly Write[] {
    return this.#lists.read(this.#nameOf(room, writer), { after, before: Infinity }, count);
  }

  /** The highest sequence, or -1. */
  last(room: string, writer: string): number {
    return this.#lists.read(this.#nameOf(room, writer), EVERYTHING, 1, true)[0]?.[0] ?? -1;
  }

  /** Of the writes with the highest sequences below `before`, newest first, without the refused ones. */
  latestOffsets(room: string, writer: string, count: number, before = Infinity): number[] {
    const writes = this.#lists.read(
      this.#nameOf(room, writer),
      { ...EVERYTHING, before },
      count,
      true,
    );
    return writes.flatMap(([, offset, isRefused]) => (isRefused ? [] : offset));
  }

  /**
   * A write from before `sinceMs` is kept while its offset is in the log. The start of a log of rows does not move, so
   * there only the last ones of each writer in a room are.
   */
  expire(sinceMs: number): Steps {
    const { header, hasRows } = this.#shared;
    let [writer, count] = ['', 0];
    return this.#lists.prune(([, offset, , minute], key) => {
      const name = key.slice(0, endOfNumber(key, endOfNumber(key, 1)));
      [writer, count] = [name, name === writer ? count + 1 : 1];
      if ((minute + 1) * MINUTE_MS > sinceMs) return true;
      return offset >= header.logStart && (!hasRows || count <= OLD_WRITES_MAX);
    });
  }

  #nameOf(room: string, writer: string): string {
    return nameOf(this.#shared.hashes.writer(room, writer));
  }
}
