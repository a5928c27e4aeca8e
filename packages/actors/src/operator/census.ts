/** Counts the actors of a kind by state. It reads the topic of states once, and then follows it. */
import type { Cluster, ConsumerRecord } from '@odradek/client';
import type { AbortSignalLike } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/core';
import { SEPARATOR } from '@odradek/rooms/records';
import type { StateValue } from 'xstate';
import { readRecords } from '../host/read-records.ts';
import { hashOf } from '../records/hash.ts';
import { STATE_KEY, needsRetry as hasSetAside, type StoredActor } from '../records/stored-actor.ts';
import { topicsOf } from '../records/topics.ts';
import { CensusTable, REMOVED } from './census-table.ts';
import { extentOf, readCommitted, type Cursor } from './committed.ts';

const ACTORS_MAX = 3_000_000;
const COMBINATIONS_MAX = 20_000;
const KEY_END = SEPARATOR + STATE_KEY;

/** The actors that are in the same states. */
export interface Combination {
  /** Null if no step has succeeded yet. */
  readonly value: StateValue | null;
  /** A timer or a promise waits for a retry. */
  readonly needsRetry: boolean;
  /** It waits for a host that can run it. */
  readonly isWaiting: boolean;
  count: number;
}

export interface Listed {
  readonly id: string;
  readonly changedMs: number;
  readonly steps: number;
  readonly lastEvent: string | undefined;
  readonly combination: Combination;
}

export class Census {
  readonly kind: string;
  readonly combinations: Combination[] = [];
  total = 0;
  /** Records that are not counted: they are no actors, or a limit is reached. */
  skipped = 0;
  readonly #cluster: Cluster;
  readonly #topic: string;
  readonly #numbers = new Map<string, number>();
  readonly #tables: CensusTable[] = [];
  readonly #positions: number[] = [];
  #extents: readonly Cursor[] | undefined;

  constructor(cluster: Cluster, kind: string) {
    this.kind = kind;
    this.#cluster = cluster;
    this.#topic = topicsOf(kind).state;
  }

  /** From 0 to 1. */
  get progress(): number {
    if (this.#extents === undefined) return 0;
    let [left, all] = [0, 0];
    for (const { partition, next, until } of this.#extents) {
      left += Math.max(0, until - (this.#positions[partition] ?? next));
      all += until - next;
    }
    return left === 0 ? 1 : 1 - left / all;
  }

  /** Yields after each change, until the signal. A later call continues where this one has stopped. */
  async *follow(signal: AbortSignalLike): AsyncGenerator<void> {
    const { partitions } = await this.#cluster.topic(this.#topic);
    this.#extents = await Promise.all(
      partitions.map((_, at) => extentOf(this.#cluster, this.#topic, at)),
    );
    const cursors = this.#extents.map(({ partition, next }) => ({
      partition,
      next: this.#positions[partition] ?? next,
      until: Infinity,
    }));
    yield;
    for await (const records of readCommitted(this.#cluster, this.#topic, cursors, signal)) {
      for (const record of records) this.#apply(record);
      for (const { partition, next } of cursors) this.#positions[partition] = next;
      yield;
    }
  }

  /** The actors that have changed last, the latest first. */
  async list(isWanted: (it: Combination) => boolean, count: number): Promise<Listed[]> {
    const wanted = this.combinations.map(isWanted);
    let best: { partition: number; offset: number; timeMs: number; state: number }[] = [];
    let oldestMs = -Infinity;
    const trim = (): void => {
      best = best.sort((a, b) => b.timeMs - a.timeMs).slice(0, count);
      oldestMs = best[count - 1]?.timeMs ?? oldestMs;
    };
    this.#tables.forEach(({ states, offsets, times }, partition) => {
      for (let at = 0; at < states.length; at++) {
        if (times[at]! <= oldestMs || !wanted[states[at]!]) continue;
        const entry = { partition, offset: offsets[at]!, timeMs: times[at]!, state: states[at]! };
        if (best.push(entry) > 2 * count) trim();
      }
    });
    trim();
    const listed: Listed[] = [];
    for (const partition of new Set(best.map((it) => it.partition))) {
      const here = best.filter((it) => it.partition === partition);
      const states = new Map(here.map(({ offset, state }) => [offset, state]));
      const place = { topic: this.#topic, partition };
      await readRecords(this.#cluster, place, [...states.keys()], (record) => {
        const { step, recent } = JSON.parse(utf8Decode(record.value!)) as StoredActor;
        listed.push({
          id: utf8Decode(record.key!).slice(this.kind.length + 1, -KEY_END.length),
          changedMs: record.timestampMs,
          steps: step,
          lastEvent: recent.at(-1)?.type,
          combination: this.combinations[states.get(record.offset)!]!,
        });
      });
    }
    return listed.sort((a, b) => b.changedMs - a.changedMs || (a.id < b.id ? -1 : 1));
  }

  #apply({ partition, offset, timestampMs, key, value }: ConsumerRecord): void {
    const name = key === null ? '' : utf8Decode(key);
    if (!name.startsWith(`${this.kind}/`) || !name.endsWith(KEY_END)) return;
    const table = (this.#tables[partition] ??= new CensusTable());
    const hash = hashOf(key!);
    this.#count(table.stateOf(hash), -1);
    const state = value === null || this.total >= ACTORS_MAX ? REMOVED : this.#numberOf(value);
    if (value !== null && state === REMOVED) this.skipped += 1;
    this.#count(state, 1);
    table.put(hash, state, offset, timestampMs);
  }

  #count(state: number, by: number): void {
    if (state === REMOVED) return;
    this.combinations[state]!.count += by;
    this.total += by;
  }

  #numberOf(bytes: Uint8Array): number {
    let [value, needsRetry, isWaiting]: [StateValue | null, boolean, boolean] = [
      null,
      false,
      false,
    ];
    try {
      const { state, recent, waiting } = JSON.parse(utf8Decode(bytes)) as StoredActor;
      if (!Array.isArray(recent)) return REMOVED;
      if (state !== null) value = state.snapshot.value ?? null;
      needsRetry = hasSetAside(state);
      isWaiting = waiting !== undefined;
    } catch {
      return REMOVED;
    }
    const name = JSON.stringify([value, needsRetry, isWaiting]);
    if (!this.#numbers.has(name) && this.#numbers.size < COMBINATIONS_MAX)
      this.#numbers.set(
        name,
        this.combinations.push({ value, needsRetry, isWaiting, count: 0 }) - 1,
      );
    return this.#numbers.get(name) ?? REMOVED;
  }
}
