/**
 * The lanes, each a topic in a room, in which a page of 0.3.0 or earlier had seen what a restore has lost (backlog.ts). Once the page
 * has repaired its copies, nothing shows that any more. So rows of the state topic say it, until the page has sent its backlog.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { SentWrite } from '../admission/validate-form.ts';
import type { Place } from '../log/log-port.ts';
import { countRows } from '../log/room-rows.ts';
import type { Services } from '../services.ts';

/** A room of the state topic that no page can name. A key is the digest of a writer and that of a lane, and a value is a `Place`. */
const ROOM = '\u0000undone lanes';
const DIGEST_BYTES = 12;
/** Of one writer. */
const LANES_MAX = 2000;
/** The rows of pages that never return stay, until newer ones need the space. */
const ROWS_MAX = 100_000;

export type Lane = Pick<SentWrite, 'room' | 'topic'>;

const digestOf = (text: string): string =>
  bytesToHex(sha256(utf8Encode(text)).subarray(0, DIGEST_BYTES));

/** Those of one connection. */
export class UndoneLanes {
  readonly #services: Services;
  readonly #prefix: string;
  /** The keys of the lanes. They count until the connection ends. */
  readonly #known = new Set<string>();
  /** Those of them whose rows are still there. */
  readonly #stored = new Set<string>();
  #hasSynced = false;

  /** `writer` is a result of `writerKeyOf`. */
  constructor(services: Services, writer: string) {
    this.#services = services;
    this.#prefix = digestOf(writer);
  }

  /** With those of the writer's earlier connections in this server's partitions. Undefined if there are none, as nearly always. */
  static inherited(services: Services, writer: string): UndoneLanes | undefined {
    const { app, logs } = services;
    return logs.state.partition.peek(({ rooms, rows }) => {
      if (rooms.get(ROOM).rows === 0) return undefined;
      const lanes = new UndoneLanes(services, writer);
      const range = { from: lanes.#prefix, to: `${lanes.#prefix}~` };
      for (const [key, exists] of rows.keys(ROOM, range, 1)) {
        if (!exists) continue;
        const place = JSON.parse(utf8Decode(rows.get(ROOM, key)!.record.value!)) as Place;
        if (app.topics.has(place.topic) && logs.at(place.topic, place.partition)) lanes.#take(key);
      }
      return lanes.areStored ? lanes : undefined;
    });
  }

  get areStored(): boolean {
    return this.#stored.size > 0;
  }

  async has(lane: Lane): Promise<boolean> {
    const { partition } = this.#services.logs.state;
    const key = this.#keyOf(lane);
    if (this.#known.has(key)) return true;
    if (!this.#hasSynced) await partition.sync();
    this.#hasSynced = true;
    if (await partition.despiteDamage(() => partition.row(ROOM, key))) this.#take(key);
    return this.#known.has(key);
  }

  /** Resolves when all servers can know it. */
  async add(lane: Lane): Promise<void> {
    const { logs } = this.#services;
    const key = this.#keyOf(lane);
    if (this.#known.size >= LANES_MAX && !this.#known.has(key)) return;
    const { topic, partition } = logs.of(lane.topic, lane.room).partition.client;
    const text = JSON.stringify({ topic, partition });
    await logs.changeState(ROOM, key, (stored) => (stored === text ? undefined : text));
    this.#take(key);
    if ((await countRows(logs.state.partition, ROOM)) > ROWS_MAX) await this.#dropOldest();
  }

  /** Later connections of the page bring no writes from before the restore. */
  async deleteRows(): Promise<void> {
    await Promise.all(
      Array.from(this.#stored, async (key) => {
        await this.#delete(key);
        this.#stored.delete(key);
      }),
    );
  }

  async #dropOldest(): Promise<void> {
    const { logs, warnings } = this.#services;
    const all = { after: -1, before: Infinity };
    const { rows } = await logs.state.partition.ask((it) =>
      it.rows.between(ROOM, all, { count: 1 }),
    );
    warnings.warn(
      'too many pages of 0.3.0 have yet to send their writes from before a restore: the oldest are not checked any more',
      {},
    );
    await this.#delete(rows[0]!.record.key!);
  }

  #delete(key: string): Promise<void> {
    return this.#services.logs.changeState(ROOM, key, (stored) => stored && null);
  }

  #take(key: string): void {
    this.#known.add(key);
    this.#stored.add(key);
  }

  #keyOf({ room, topic }: Lane): string {
    return this.#prefix + digestOf(`${topic}|${room}`);
  }
}
