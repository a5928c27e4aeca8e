/**
 * Lists the rows that follow a table although their records do not say so, as those of the bridge's format 1. Elsewhere a
 * reconciliation writes such a row again. In a topic with a handler it must not: each release would take that for a change,
 * and compaction would then remove the record that a handler may have yet to see.
 *
 * The list is in the state topic. It has offsets and no keys, so an erasure has nothing to remove there, and an entry means
 * nothing once its row has changed.
 */
import { utf8Decode } from '@odradek/protocol/core';
import type { LogRecord } from './log-record.ts';
import type { RoomLogs } from './room-logs.ts';
import { readRows } from './room-rows.ts';

/** A room of the state topic that no page can name. Its keys are `TOPIC/PARTITION/BLOCK`. */
const ROOM = '\u0000adopted';
const BLOCK_OFFSETS = 4096;

type Run = [first: number, count: number];

/** The adopted rows among `BLOCK_OFFSETS` offsets, by the tag of their database. */
type Block = Record<string, { readonly runs: readonly Run[]; readonly untilMs: number }>;

export interface PartitionName {
  readonly topic: string;
  readonly partition: number;
}

/** A record at this offset follows a table of the database, unless it is later than `untilMs`, as in a topic that was made anew. */
export type Adoption = readonly [offset: number, tag: string, untilMs: number];

const keyOf = ({ topic, partition }: PartitionName, offset: number): string =>
  `${topic}/${partition}/${Math.floor(offset / BLOCK_OFFSETS)}`;

function adoptionsIn(block: Block | undefined, offset: number): Adoption[] {
  const at = offset % BLOCK_OFFSETS;
  return Object.entries(block ?? {})
    .filter(([, { runs }]) => runs.some(([first, count]) => at >= first && at < first + count))
    .map(([tag, { untilMs }]) => [offset, tag, untilMs]);
}

function withAdoptions(block: Block, adoptions: readonly Adoption[]): Block {
  const next = { ...block };
  for (const tag of new Set(adoptions.map((it) => it[1]))) {
    const { runs = [], untilMs = -1 } = block[tag] ?? {};
    const added = adoptions.filter((it) => it[1] === tag);
    const all = [...runs, ...added.map(([offset]): Run => [offset % BLOCK_OFFSETS, 1])];
    const merged: Run[] = [];
    for (const [first, count] of all.sort((a, b) => a[0] - b[0])) {
      const last = merged.at(-1);
      if (last === undefined || first > last[0] + last[1]) merged.push([first, count]);
      else last[1] = Math.max(last[1], first + count - last[0]);
    }
    next[tag] = { runs: merged, untilMs: Math.max(untilMs, ...added.map((it) => it[2])) };
  }
  return next;
}

export class AdoptedRows {
  readonly #logs: RoomLogs;
  readonly #blocks = new Map<string, Block>();
  /** What `add` has yet to store, by block. The rooms that a bridge compares at once share one write. */
  readonly #waiting = new Map<string, Set<Adoption>>();

  constructor(logs: RoomLogs) {
    this.#logs = logs;
  }

  get isEmpty(): boolean {
    return this.#blocks.size === 0;
  }

  at(place: PartitionName, offset: number): Adoption[] {
    return adoptionsIn(this.#blocks.get(keyOf(place, offset)), offset);
  }

  /** To be called when the state topic has been read. */
  async open(): Promise<void> {
    const { partition } = this.#logs.state;
    const see = ({ key, value }: LogRecord): void => {
      if (value === null) this.#blocks.delete(key!);
      else this.#blocks.set(key!, JSON.parse(utf8Decode(value)) as Block);
    };
    partition.listen(ROOM, { onRecord: see });
    if (partition.peek(({ rooms }) => rooms.get(ROOM).rows) === 0) return;
    for (const row of await partition.despiteDamage(() => readRows(partition, ROOM)))
      if (!this.#blocks.has(row.key!)) see(row);
  }

  /** Resolves when the log has them. */
  async add(place: PartitionName, adoptions: readonly Adoption[]): Promise<void> {
    const keys = new Set<string>();
    for (const adoption of adoptions) {
      const [offset, tag, untilMs] = adoption;
      if (this.at(place, offset).some((it) => it[1] === tag && it[2] >= untilMs)) continue;
      const key = keyOf(place, offset);
      keys.add(key);
      this.#waiting.set(key, (this.#waiting.get(key) ?? new Set()).add(adoption));
    }
    await Promise.all(Array.from(keys, (key) => this.#store(key)));
  }

  async #store(key: string): Promise<void> {
    let taken: Adoption[] = [];
    await this.#logs.changeState(ROOM, key, (stored = '{}') => {
      taken = [...(this.#waiting.get(key) ?? [])];
      if (taken.length === 0) return undefined;
      const text = JSON.stringify(withAdoptions(JSON.parse(stored) as Block, taken));
      return text === stored ? undefined : text;
    });
    const waiting = this.#waiting.get(key);
    for (const adoption of taken) waiting?.delete(adoption);
    if (waiting?.size === 0) this.#waiting.delete(key);
  }
}
