/** Reads all that a room has in a topic, oldest first, a page at a time. */
import type { Cluster } from '@odradek/client';
import { splitName } from '../queries/tables.ts';
import { Questioner, RoomServerError } from './questioner.ts';
import { OFFSETS_PER_ANSWER_MAX, type Exchanges } from './questions.ts';
import { readAt, type StoredRecord } from './stored-records.ts';

type Page = Exchanges['offsets']['answer'];

/** A room whose rows never rest is taken as it is after so many rounds, once a round is short. */
const ROUNDS_USUAL_MAX = 4;
const ROUNDS_MAX = 20;
const FIRST_READ_RECORDS = 100;
const READ_BYTES = 4 * 1024 * 1024;

export interface RoomPart {
  /** Events have their present values. The last part can be empty. */
  readonly records: readonly StoredRecord[];
  readonly hasRows: boolean;
  readonly partition: number;
  /** The partition has at least this end. */
  readonly nextOffset: number;
  /** The edited ones of these events, as they were first written. */
  originals(): Promise<readonly StoredRecord[]>;
}

export class WholeRooms {
  readonly #cluster: Cluster;
  readonly #questioner: Questioner;

  constructor(cluster: Cluster, app: string) {
    this.#cluster = cluster;
    this.#questioner = new Questioner(cluster, app);
  }

  /** Takes a topic, which comes with its tables, or `TOPIC/TABLE`. A row that changes meanwhile may come again. */
  async *read(room: string, name: string): AsyncGenerator<RoomPart, void, undefined> {
    const cluster = this.#cluster;
    const [topic, table] = splitName(name);
    let count = FIRST_READ_RECORDS;
    let hasMissed = false;
    for await (const page of this.#pages(room, name, () => hasMissed)) {
      const { partition, nextOffset, offsets, followed, adopted } = page;
      const hasRows = page.hasRows === true;
      const place = {
        room,
        topic,
        table,
        partition,
        hasRows,
        followed,
        adopted,
        tellsOrigin: true,
      };
      const edits = new Map(page.edits);
      const read = async (at: number[], ofThese: typeof edits): Promise<StoredRecord[]> =>
        at.length === 0 ? [] : readAt(cluster, place, at, ofThese);
      let start = 0;
      do {
        const some = offsets.slice(start, (start += count));
        const edited = some.filter((offset) => edits.has(offset));
        const records = await read(some, new Map(edited.map((it) => [it, edits.get(it)!])));
        hasMissed ||= records.length < some.length;
        const bytes = records.reduce((sum, { value }) => sum + (value?.length ?? 0), 1);
        if (records.length > 0) count = Math.ceil((READ_BYTES * records.length) / bytes);
        yield { records, hasRows, partition, nextOffset, originals: () => read(edited, new Map()) };
      } while (start < offsets.length);
    }
  }

  /** The cluster stays open. */
  close(): Promise<void> {
    return this.#questioner.close();
  }

  /**
   * A server pages backwards, so a round first finds where the pages end. A row that is changed moves behind them all,
   * and the next round finds it there. A single page has all rows of one moment, unless compaction has removed one since.
   */
  async *#pages(
    room: string,
    topic: string,
    hasMissed: () => boolean,
  ): AsyncGenerator<Page, void, undefined> {
    const ask = (before?: number): Promise<Page> =>
      this.#questioner.ask('offsets', { room, topic, before, count: OFFSETS_PER_ANSWER_MAX });
    let from = 0;
    const unread = (page: Page): Page => ({
      ...page,
      offsets: page.offsets.filter((offset) => offset >= from),
    });
    for (let round = 1; round <= ROUNDS_MAX; round++) {
      const newest = await ask();
      const ends: number[] = [];
      for (let page = newest; page.hasOlder && page.offsets[0]! > from;) {
        ends.push(page.offsets[0]!);
        page = await ask(page.offsets[0]);
      }
      for (const end of ends.toReversed()) {
        yield unread(await ask(end));
        from = end;
      }
      const last = unread(newest);
      yield last;
      from = newest.nextOffset;
      if (!newest.hasRows || last.offsets.length === 0) return;
      if (round === 1 && ends.length === 0 && !hasMissed()) return;
      if (round >= ROUNDS_USUAL_MAX && ends.length === 0) return;
    }
    throw new RoomServerError(`the rows of ${room} in ${topic} change faster than they are read`);
  }
}
