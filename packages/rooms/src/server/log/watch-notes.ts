/**
 * A *watch* is a time in which a server has followed a partition without a break. Its note says that the log has had its present records
 * below some offset since some second. A restore takes the notes back with the log, so no note *covers* a position that it has lost.
 * Unlike a landmark, this needs no server to be there after the restore. watcher.ts decides what is noted.
 */
import { utf8Decode } from '@odradek/protocol/utf8';
import { sortableNumber } from '../../queries/tables.ts';
import type { StateRows } from './landmarks.ts';
import type { Place } from './log-port.ts';

/** Most watches extend the note of an earlier one, so the note that covers a position is nearly always the last. */
const SEARCHED_MAX = 100;

export interface Watch {
  /** When it has begun. This is the key of its row. */
  readonly second: number;
  /** The log had not come further at that time. */
  readonly from: number;
  /** The server has given no page this offset or a later one. */
  readonly end: number;
  /** Set if it has begun because the clock has jumped ahead from this second. */
  readonly jumpedFrom?: number | undefined;
}

export interface SyncedStateRows extends StateRows {
  /** Resolves when `askState` knows all that any server has written before the call. */
  syncState(): Promise<void>;
}

export const covers = (watch: Watch, offset: number, second: number): boolean =>
  watch.second <= second && offset < watch.end;

function parse(second: number, text: string): Watch {
  const [from, end, jumpedFrom] = JSON.parse(text) as [number, number, number?];
  return { second, from, end, jumpedFrom };
}

const textOf = ({ from, end, jumpedFrom }: Watch): string =>
  JSON.stringify(jumpedFrom === undefined ? [from, end] : [from, end, jumpedFrom]);

export class WatchNotes {
  readonly #state: SyncedStateRows;
  /** A room of the state topic that no page can name. */
  readonly #room: string;

  constructor(state: SyncedStateRows, { topic, partition }: Place) {
    this.#state = state;
    this.#room = `\u0000watches/${topic}/${partition}`;
  }

  sync(): Promise<void> {
    return this.#state.syncState();
  }

  /** The watches that had begun by this second, the latest first. */
  upTo(second: number): Promise<Watch[]> {
    return this.#read({ from: '', to: keyAfter(second), isBackward: true }, SEARCHED_MAX);
  }

  async firstAfter(second: number): Promise<Watch | undefined> {
    const [first] = await this.#read({ from: keyAfter(second), to: undefined }, 1);
    return first;
  }

  /** Null deletes the note, and undefined leaves it. */
  change(
    second: number,
    next: (stored: Watch | undefined) => Watch | null | undefined,
  ): Promise<void> {
    return this.#state.changeState(this.#room, sortableNumber(second), (text) => {
      const changed = next(text === undefined ? undefined : parse(second, text));
      return changed && textOf(changed);
    });
  }

  #read(
    range: { from: string; to: string | undefined; isBackward?: boolean },
    countMax: number,
  ): Promise<Watch[]> {
    return this.#state.askState(({ rows }) => {
      const watches: Watch[] = [];
      for (const [key] of rows.keys(this.#room, range, 2)) {
        const value = rows.get(this.#room, key)?.record.value;
        if (value) watches.push(parse(Number.parseInt(key, 36), utf8Decode(value)));
        if (watches.length === countMax) break;
      }
      return watches;
    });
  }
}

/** A page can name any time. */
const keyAfter = (second: number): string =>
  sortableNumber(Math.min(Math.max(0, second + 1), Number.MAX_SAFE_INTEGER));
