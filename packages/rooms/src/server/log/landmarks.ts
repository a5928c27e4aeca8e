/**
 * A *landmark* says that all records of a partition from an offset on were written in a certain second or later. It holds up to the
 * next landmark. So whoever knew one of these offsets before that second knew another record there, which a restore has lost. The
 * records would prove the same, but compaction removes them. Landmarks are rows of the state topic, and stay.
 *
 * None is ever left out to save space: the server would then have to overlook a restore, or to refuse a write without one.
 */
import { utf8Decode } from '@odradek/protocol/utf8';
import { sortableNumber } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { Place } from './log-port.ts';
import type { WriteName } from './log-record.ts';

/** A row has the landmarks of so many offsets, and the first of these is its key. */
const OFFSETS_PER_ROW = 16;

export type Landmark = readonly [
  offset: number,
  second: number,
  /** A result of `hashOfWrite`, if the record is a write that a page has resent. */
  resent?: number,
];

/** What landmarks need of the state topic. */
export interface StateRows {
  askState<T>(query: (store: RoomStore) => T): Promise<T>;
  changeState(
    room: string,
    key: string,
    next: (stored: string | undefined) => string | null | undefined,
  ): Promise<void>;
}

export const secondOf = (timeMs: number): number => Math.floor(timeMs / 1000);

export const hashOfWrite = ({ writer, sequence }: WriteName): number =>
  hashOfText(`${writer}:${sequence}`);

export const rowKeyOf = (offset: number): string =>
  sortableNumber(offset - (offset % OFFSETS_PER_ROW));

const parse = (text = '[]'): Landmark[] => JSON.parse(text) as Landmark[];

export class Landmarks {
  /** Those that this server has yet to store. One with `onlyIf` may turn out to be needless. */
  unstored: readonly { readonly landmark: Landmark; readonly onlyIf?: string }[] = [];
  readonly #state: StateRows;
  /** A room of the state topic that no page can name. */
  readonly #room: string;

  constructor(state: StateRows, { topic, partition }: Place) {
    this.#state = state;
    this.#room = `\u0000landmarks/${topic}/${partition}`;
  }

  /** The landmark that holds for this offset. */
  async at(offset: number): Promise<Landmark | undefined> {
    if (offset < 0) return undefined;
    const range = { from: '', to: sortableNumber(offset + 1), isBackward: true };
    return this.#state.askState((store) => {
      for (const [key] of store.rows.keys(this.#room, range, 2)) {
        const found = this.#rowIn(store, key).findLast((it) => it[0] <= offset);
        if (found !== undefined) return found;
      }
      return undefined;
    });
  }

  /** Whether the record at this offset is from a later second than this time. */
  async isLater(offset: number, timeMs: number): Promise<boolean> {
    const unstored = this.unstored.findLast((it) => it.landmark[0] <= offset);
    if (unstored && !unstored.onlyIf && unstored.landmark[1] > secondOf(timeMs)) return true;
    const landmark = await this.at(offset);
    return landmark !== undefined && landmark[1] > secondOf(timeMs);
  }

  /** Whether the record at this offset was another one than this write. A resent write keeps the time of its first acceptance. */
  async isOtherThan(write: WriteName, offset: number, acceptedMs: number): Promise<boolean> {
    const landmark = await this.at(offset);
    if (landmark === undefined || landmark[1] <= secondOf(acceptedMs)) return false;
    return landmark[0] !== offset || landmark[2] !== hashOfWrite(write);
  }

  /** They must have the same `rowKeyOf`, and be in the order of their offsets. */
  async add(added: readonly Landmark[]): Promise<void> {
    const [first, second] = added[0]!;
    // If the topic has gone back without the state topic, the landmarks of its lost end are still there.
    const isOutdated = (it: Landmark): boolean => it[0] > first && it[1] < second;
    const firstKey = rowKeyOf(first);
    const range = { from: firstKey, to: undefined };
    const outdatedKeys = await this.#state.askState((store) =>
      Array.from(store.rows.keys(this.#room, range, 2), ([key]) => key).filter(
        (key) => key !== firstKey && this.#rowIn(store, key).some(isOutdated),
      ),
    );
    await this.#change(firstKey, (stored) => {
      const byOffset = new Map(stored.filter((it) => !isOutdated(it)).map((it) => [it[0], it]));
      for (const landmark of added) {
        const known = byOffset.get(landmark[0]);
        if (known?.[1] !== landmark[1] || landmark[2] !== undefined)
          byOffset.set(landmark[0], landmark);
      }
      return [...byOffset.values()].sort((one, other) => one[0] - other[0]);
    });
    for (const key of outdatedKeys)
      await this.#change(key, (stored) => stored.filter((it) => !isOutdated(it)));
  }

  #change(key: string, next: (stored: Landmark[]) => Landmark[]): Promise<void> {
    return this.#state.changeState(this.#room, key, (value) => {
      const stored = parse(value);
      const changed = next(stored);
      const text = JSON.stringify(changed);
      if (text === JSON.stringify(stored)) return undefined;
      return changed.length === 0 ? null : text;
    });
  }

  #rowIn({ rows }: RoomStore, key: string): Landmark[] {
    const value = rows.get(this.#room, key)?.record.value;
    return value ? parse(utf8Decode(value)) : [];
  }
}
