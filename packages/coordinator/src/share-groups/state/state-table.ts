/**
 * The share coordinator stores the state of each share partition (a topic partition as read by one share group) in the
 * topic __share_group_state. A `StateTable` holds in memory all states from one partition of that topic. It builds each
 * state by replaying a snapshot record and the update records that follow it.
 */
import type { Uuid } from '@odradek/protocol';
import type { SharePartitionKey } from '../partitions/persister.ts';
import { replay } from './share-state.ts';
import type { KnownShareState, ShareStateRecord } from './share-state.ts';

export interface StateEntry {
  readonly key: SharePartitionKey;
  readonly state: KnownShareState;
  /** The offset of the last snapshot, or a lower one that is close to it. */
  readonly snapshotOffset: number;
}

export const nameOf = ({ groupId, topicId, partition }: SharePartitionKey): string =>
  `${groupId}:${topicId}:${partition}`;

export class StateTable {
  /** Ordered by the log offset of each state's last snapshot, so the first entry determines `neededFrom`. */
  readonly #entries = new Map<string, StateEntry>();
  readonly #topics = new Map<Uuid, Set<string>>();
  /** The number of records that the states consist of. */
  #recordsNeeded = 0;
  #nextOffset = 0;

  /** Applies a committed record, which was just written or comes from the log. */
  replay(record: ShareStateRecord, offset: number): void {
    const { key } = record;
    const name = nameOf(key);
    const known = this.#entries.get(name);
    const state = replay(known?.state, record);
    this.#nextOffset = Math.max(this.#nextOffset, offset + 1);
    this.#recordsNeeded += recordsOf(state) - recordsOf(known?.state);
    if (state === undefined) return this.#remove(name, key.topicId);
    if (known !== undefined && record.type === 'update') {
      this.#entries.set(name, { ...known, state });
      return;
    }
    // A map keeps the place of an existing entry, so the entry is deleted first.
    this.#entries.delete(name);
    this.#entries.set(name, { key, state, snapshotOffset: offset });
    const names = this.#topics.get(key.topicId);
    if (names === undefined) this.#topics.set(key.topicId, new Set([name]));
    else names.add(name);
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: SharePartitionKey): KnownShareState | undefined {
    return this.#entries.get(nameOf(key))?.state;
  }

  /** The states with the oldest snapshot first. */
  [Symbol.iterator](): IterableIterator<StateEntry> {
    return this.#entries.values();
  }

  get topicIds(): Iterable<Uuid> {
    return this.#topics.keys();
  }

  *ofTopic(topicId: Uuid): Generator<StateEntry, void, undefined> {
    for (const name of this.#topics.get(topicId) ?? []) yield this.#entries.get(name)!;
  }

  /** No state needs the records below this offset, so they can be deleted. */
  get neededFrom(): number {
    const first = this.#entries.values().next();
    return first.done === true ? this.#nextOffset : first.value.snapshotOffset;
  }

  /** The number of records from `neededFrom` on that newer ones have replaced. */
  get recordsReplaced(): number {
    return this.#nextOffset - this.neededFrom - this.#recordsNeeded;
  }

  get recordsNeeded(): number {
    return this.#recordsNeeded;
  }

  #remove(name: string, topicId: Uuid): void {
    this.#entries.delete(name);
    const names = this.#topics.get(topicId);
    if (names?.delete(name) === true && names.size === 0) this.#topics.delete(topicId);
  }
}

const recordsOf = (state: KnownShareState | undefined): number =>
  state === undefined ? 0 : 1 + state.updates;
