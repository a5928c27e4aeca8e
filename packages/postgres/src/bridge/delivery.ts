/** The changes of one step: validated, sorted into their rooms, and written. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { Effect, OutsideChange } from '@odradek/rooms/bridges';
import { POSITIONS_PER_SECOND } from '../schema/collector.ts';
import { reasonInSql } from '../schema/reasons.ts';
import { bookkeeping, inTurn, json, texts } from './connection.ts';
import type { Cursors, StoredWitness } from './cursors.ts';
import type { Place } from './step-queries.ts';

/** So many changes, or characters of their values, are validated without a pause. */
const VALIDATED_MAX = 64;
const VALIDATED_CHARACTERS_MAX = 64 * 1024;

/** The server takes the rows of one write into its store without a pause. */
const PORTION_ROWS = 250;
/** A row that replaces none costs the store about half as much. */
const PORTION_NEW_ROWS = 500;
/** A write to a room costs about as much as so many rows. */
const LANE_ROWS = 8;

/** A change as the database has it. */
export interface Collected<Value = string> extends Omit<OutsideChange, 'value'> {
  readonly room: string;
  readonly topic: string;
  readonly value: Value | null;
  readonly problem: string | null;
}

/** A first copy has encoded its values already. */
export type Delivered = Collected<string | Uint8Array>;

/** A change as the log takes it, or the reason why it does not. */
type Verdict = OutsideChange | string;

export interface Comparison extends Record<Effect, number> {
  /** The places of all changes but those that add a row where the rooms and this step had none. */
  readonly occupied: readonly Place[];
}

interface Lane {
  readonly room: string;
  readonly topic: string;
  changes: OutsideChange[];
  /** Set if a comparison has found that all changes add a row. */
  isNew?: boolean;
}

/** What the metrics count. */
export interface Tallies {
  readonly written: { add(topic: string, count: number): void };
  readonly rejected: { add(topic: string, count: number): void };
}

export class Delivery {
  readonly rejected: Collected[] = [];
  /** By topic. */
  readonly witnesses: Map<string, StoredWitness[]> = new Map();
  readonly #cursors: Cursors;
  readonly #lanes = new Map<string, Lane>();
  /** By `callOf`. The log gives the changes of a call its author, and an erasure has to find the rejected ones, too. */
  readonly #callers = new Map<string, string | null>();
  #lastLane: Lane | undefined;

  private constructor(cursors: Cursors) {
    this.#cursors = cursors;
  }

  static async of(cursors: Cursors, all: readonly Delivered[]): Promise<Delivery> {
    const delivery = new Delivery(cursors);
    const { port, slices } = cursors;
    const validate = (it: Delivered): Verdict | Promise<Verdict> =>
      it.problem ?? port.validate(it.room, it.topic, changeOf(it));
    for (let from = 0; from < all.length;) {
      const verdicts = await slices.step(() => validateSome(all, from, validate));
      for (let verdict of verdicts) {
        const it = all[from++]!;
        if (it.call) delivery.#callers.set(callOf(it), it.author);
        if (verdict instanceof Promise) verdict = await verdict;
        if (typeof verdict === 'string') verdict = await delivery.#reject(it, verdict);
        if (typeof verdict !== 'string') delivery.#laneOf(it).changes.push(verdict);
      }
    }
    return delivery;
  }

  /** Drops the changes that would leave their rows as they are, and counts all. */
  async compare(): Promise<Comparison> {
    const counts = { added: 0, changed: 0, deleted: 0, none: 0 };
    const occupied: Place[] = [];
    // Rooms that are compared at once share their reads of the log.
    await this.#forEachLane(async (lane) => {
      const changes = lastOfEachKey(lane.changes, (key) => occupied.push([lane.room, key]));
      const effects = await this.#cursors.log.effectsOf(lane.room, lane.topic, changes);
      lane.changes = [];
      for (const [at, change] of changes.entries()) {
        const effect = effects[at]!;
        const isUnmarked = typeof effect === 'object';
        counts[isUnmarked ? 'none' : effect]++;
        if (effect !== 'added') occupied.push([lane.room, change.key!]);
        if (isUnmarked) lane.changes.push({ ...change, author: effect.author });
        else if (effect !== 'none') lane.changes.push(change);
      }
      lane.isNew = effects.every((effect) => effect === 'added');
      if (lane.changes.length === 0) this.#lanes.delete(nameOf(lane));
    });
    return { ...counts, occupied };
  }

  /** Whether a room has later changes already. */
  async isOvertaken(): Promise<boolean> {
    for (const { room, topic, changes } of this.#lanes.values())
      if ((await this.#cursors.log.positionOf(room, topic)) > changes.at(-1)!.position) return true;
    return false;
  }

  /** Resolves with false if a room had later changes already, and so has not taken these. */
  async write(tallies: Tallies): Promise<boolean> {
    await this.#setAside(this.rejected, tallies);
    await this.#cursors.staleParents.holdRooms(this.#lanes.values());
    const leftOut: Collected[] = [];
    let ahead = 0;
    await this.#forEachLane(async ({ room, topic, changes, isNew }) => {
      for (const portion of portionsOf(changes, isNew ? PORTION_NEW_ROWS : PORTION_ROWS)) {
        const { refused = [], ...witness } = await this.#cursors.log.write(room, topic, portion);
        for (const { position, problem } of refused) {
          const change = portion.find((it) => it.position === position)!;
          leftOut.push({ ...change, room, topic, value: utf8Decode(change.value!), problem });
        }
        if (!this.witnesses.has(topic)) this.witnesses.set(topic, []);
        const { position } = portion.at(-1)!;
        const hasPublished = portion.some((it) => !(it.isOfTable || it.call || it.isVoid));
        if (witness.position >= portion[0]!.position)
          this.witnesses
            .get(topic)!
            .push(hasPublished ? { ...witness, published: witness } : witness);
        // Another bridge may only be some portions ahead in the same changes.
        if (witness.position > changes.at(-1)!.position) ahead = Math.max(ahead, witness.position);
        else if (witness.position <= position)
          tallies.written.add(topic, portion.length - refused.length);
      }
    });
    await this.#setAside(leftOut, tallies);
    if (ahead > 0) await this.#pass(ahead);
    return ahead === 0;
  }

  /** Works on all lanes at once, but starts only some in each turn of the event loop. It fails only when all have ended. */
  async #forEachLane(work: (lane: Lane) => Promise<void>): Promise<void> {
    const { clock } = this.#cursors.port;
    const errors: unknown[] = [];
    const running: Promise<unknown>[] = [];
    let rows = 0;
    for (const lane of this.#lanes.values()) {
      if (rows >= PORTION_ROWS) {
        await new Promise<void>((resolve) => clock.setTimeout(resolve, 0));
        rows = 0;
      }
      rows += LANE_ROWS + lane.changes.length;
      running.push(work(lane).catch((error: unknown) => errors.push(error)));
    }
    await Promise.all(running);
    if (errors.length > 0) throw errors[0];
  }

  #laneOf({ room, topic }: Delivered): Lane {
    if (this.#lastLane?.room === room && this.#lastLane.topic === topic) return this.#lastLane;
    const name = nameOf({ room, topic });
    let lane = this.#lanes.get(name);
    if (lane === undefined) this.#lanes.set(name, (lane = { room, topic, changes: [] }));
    this.#lastLane = lane;
    return lane;
  }

  /** Resolves with what takes its place: a row is deleted, so that its old value does not stay on show. */
  async #reject(it: Delivered, problem: string): Promise<OutsideChange | string> {
    const { port } = this.#cursors;
    const value = it.value instanceof Uint8Array ? utf8Decode(it.value) : it.value;
    this.rejected.push({ ...it, value, problem: problem.replaceAll(/[\0\p{Cs}]/gu, '') });
    const empty = { ...it, value: null };
    const hasRows = port.app.topics.get(it.topic)!.keep === 'latest';
    const deletion = hasRows ? await port.validate(it.room, it.topic, empty) : problem;
    if (typeof deletion !== 'string') return deletion;
    return port.validate(it.room, it.topic, { ...empty, key: null, isVoid: true });
  }

  async #setAside(rejected: readonly Collected[], tallies: Tallies): Promise<void> {
    const cursors = this.#cursors;
    if (rejected.length === 0) return;
    const ofTables = new Set(rejected.flatMap((it) => (it.isOfTable ? it.topic : [])));
    const authored = rejected.map((it) => ({
      ...it,
      author: this.#callers.get(callOf(it)) ?? it.author,
    }));
    await cursors.sql.run(
      bookkeeping(
        `insert into odradek.rejected (position, problem, room, topic, key, value, version, author, is_of_table)
         select position, problem, room, topic, key,
           coalesce(value, (select value from odradek.outbox where (topic, position) = (it.topic, it.position))),
           version, author, "isOfTable"
         from json_to_recordset(${json(authored)}) as it (
           position bigint, problem text, room text, topic text, key text, value text, version integer, author text, "isOfTable" boolean
         ) on conflict do nothing`,
        cursors.updating('has_rejects = true', `topic = any(${texts([...ofTables])})`),
      ),
    );
    for (const { topic } of rejected) tallies.rejected.add(topic, 1);
    const { room, topic, key, problem } = rejected[0]!;
    cursors.port.logger.error(
      'a change from Postgres does not fit its topic: see odradek.rejected',
      { room, topic, key, problem, count: rejected.length },
    );
  }

  /** Usually another bridge was faster. But a database that was restored under a slow clock gives out positions again. */
  async #pass(position: number): Promise<void> {
    const { sql, port } = this.#cursors;
    const [wasBehind] = await sql.run<[boolean?]>(
      inTurn(
        `select (${position} > extract(epoch from clock_timestamp()) * ${POSITIONS_PER_SECOND})::text as answer, setval('odradek.positions', ${position}),
           (select count(odradek.request_reconciliation(topic, ${reasonInSql('the log was ahead of Postgres')})) from odradek.topics)
         where pg_sequence_last_value('odradek.positions') < ${position}`,
      ),
    );
    if (wasBehind)
      port.logger.error(
        'Postgres was restored, and its clock is behind: rooms may lack what odradek.publish has sent since',
      );
  }
}

const nameOf = ({ room, topic }: Pick<Lane, 'room' | 'topic'>): string => `${topic}|${room}`;
const callOf = (it: Delivered): string => `${it.transaction} ${nameOf(it)}`;

/** Divides the rows of a copy or a bulk change. Published changes and calls stay together, and so do rounds that fit. */
function portionsOf(changes: readonly OutsideChange[], rows: number): (readonly OutsideChange[])[] {
  if (changes.length <= rows || !changes.every((it) => it.isOfTable)) return [changes];
  const portions: OutsideChange[][] = [];
  for (let from = 0; from < changes.length; from += portions.at(-1)!.length) {
    const most = changes.slice(from, from + rows);
    portions.push(most.slice(0, most.findLastIndex((it) => !it.hasMore) + 1 || undefined));
  }
  return portions;
}

function changeOf(it: Delivered): OutsideChange {
  const { position, transaction, key, version, author, isOfTable, hasMore, call } = it;
  const value = typeof it.value === 'string' ? utf8Encode(it.value) : it.value;
  const change = { position, transaction, key, value, version, author, isOfTable, hasMore };
  if (it.isAnew) return { ...change, isAnew: true };
  return call ? { ...change, call } : change;
}

/** A verdict that is a promise comes last, so that a slow schema gets one value at a time. */
function validateSome(
  all: readonly Delivered[],
  from: number,
  validate: (it: Delivered) => Verdict | Promise<Verdict>,
): (Verdict | Promise<Verdict>)[] {
  const verdicts: (Verdict | Promise<Verdict>)[] = [];
  let characters = 0;
  for (const it of all.slice(from, from + VALIDATED_MAX)) {
    const verdict = validate(it);
    verdicts.push(verdict);
    characters += it.value?.length ?? 0;
    if (verdict instanceof Promise || characters >= VALIDATED_CHARACTERS_MAX) break;
  }
  return verdicts;
}

/** Leaves out void changes, too. */
function lastOfEachKey(
  changes: readonly OutsideChange[],
  onRepeated: (key: string) => void,
): OutsideChange[] {
  const last = new Map<string | null, OutsideChange>();
  for (const it of changes) last.set(it.key, it);
  return changes.filter((it) => {
    if (it.isVoid) return false;
    if (last.get(it.key) === it) return true;
    onRepeated(it.key!);
    return false;
  });
}
