/** The changes of one step: validated, sorted into their rooms, and written. */
import { utf8Encode } from '@odradek/protocol/utf8';
import type { Effect, OutsideChange, Witness } from '@odradek/rooms/bridges';
import { bookkeeping, inTurn, json, texts } from './connection.ts';
import type { Cursors } from './cursors.ts';

/** A change as the database has it. */
export interface Collected extends Omit<OutsideChange, 'value'> {
  readonly room: string;
  readonly topic: string;
  readonly value: string | null;
  readonly problem: string | null;
}

interface Lane {
  readonly room: string;
  readonly topic: string;
  changes: OutsideChange[];
}

/** What the metrics count. */
export interface Tallies {
  readonly written: { add(topic: string, count: number): void };
  readonly rejected: { add(topic: string, count: number): void };
}

export class Delivery {
  readonly rejected: Collected[] = [];
  /** By topic. */
  readonly witnesses: Map<string, Witness[]> = new Map();
  readonly #cursors: Cursors;
  readonly #lanes = new Map<string, Lane>();

  private constructor(cursors: Cursors) {
    this.#cursors = cursors;
  }

  static async of(cursors: Cursors, all: readonly Collected[]): Promise<Delivery> {
    const delivery = new Delivery(cursors);
    for (const it of all) {
      const value = it.value === null ? null : utf8Encode(it.value);
      let change = it.problem ?? cursors.port.validate(it.room, it.topic, { ...it, value });
      if (change instanceof Promise) change = await change;
      if (typeof change === 'string') change = await delivery.#reject(it, change);
      if (typeof change !== 'string') delivery.#laneOf(it).changes.push(change);
    }
    return delivery;
  }

  /** Drops the changes that would leave their rows as they are, and counts all. */
  async compare(): Promise<Record<Effect, number>> {
    const counts = { added: 0, changed: 0, deleted: 0, none: 0 };
    // Rooms that are compared at once share their reads of the log.
    const comparing = Array.from(this.#lanes, async ([name, lane]) => {
      const last = new Map(lane.changes.map((it) => [it.key, it]));
      const changes = lane.changes.filter((it) => !it.isVoid && last.get(it.key) === it);
      const effects = await this.#cursors.log.effectsOf(lane.room, lane.topic, changes);
      for (const effect of effects) counts[effect]++;
      lane.changes = changes.filter((_, at) => effects[at] !== 'none');
      if (lane.changes.length === 0) this.#lanes.delete(name);
    });
    await Promise.all(comparing);
    return counts;
  }

  /** Whether a room has later changes already. */
  async isOvertaken(): Promise<boolean> {
    for (const { room, topic, changes } of this.#lanes.values())
      if ((await this.#cursors.log.positionOf(room, topic)) > changes.at(-1)!.position) return true;
    return false;
  }

  /** Resolves with false if a room had later changes already, and so has not taken these. */
  async write(tallies: Tallies): Promise<boolean> {
    await this.#setAside(tallies);
    let ahead = 0;
    const results = await Promise.allSettled(
      Array.from(this.#lanes.values(), async ({ room, topic, changes }) => {
        const witness = await this.#cursors.log.write(room, topic, changes);
        if (!this.witnesses.has(topic)) this.witnesses.set(topic, []);
        const { position } = changes.at(-1)!;
        if (witness.position >= changes[0]!.position) this.witnesses.get(topic)!.push(witness);
        if (witness.position > position) ahead = Math.max(ahead, witness.position);
        else tallies.written.add(topic, changes.length);
      }),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    if (ahead > 0) await this.#pass(ahead);
    return ahead === 0;
  }

  #laneOf({ room, topic }: Collected): Lane {
    const name = `${topic}|${room}`;
    let lane = this.#lanes.get(name);
    if (lane === undefined) this.#lanes.set(name, (lane = { room, topic, changes: [] }));
    return lane;
  }

  /** Resolves with what takes its place: a row is deleted, so that its old value does not stay on show. */
  async #reject(it: Collected, problem: string): Promise<OutsideChange | string> {
    const { port } = this.#cursors;
    this.rejected.push({ ...it, problem: problem.replaceAll(/[\0\p{Cs}]/gu, '') });
    const empty = { ...it, value: null };
    const hasRows = port.app.topics.get(it.topic)!.keep === 'latest';
    const deletion = hasRows ? await port.validate(it.room, it.topic, empty) : problem;
    if (typeof deletion !== 'string') return deletion;
    return port.validate(it.room, it.topic, { ...empty, key: null, isVoid: true });
  }

  async #setAside(tallies: Tallies): Promise<void> {
    const [cursors, { rejected }] = [this.#cursors, this];
    if (rejected.length === 0) return;
    const ofTables = new Set(rejected.flatMap((it) => (it.isOfTable ? it.topic : [])));
    await cursors.sql.run(
      bookkeeping(
        `insert into odradek.rejected (position, problem, room, topic, key, value, version, author, is_of_table)
         select position, problem, room, topic, key,
           coalesce(value, (select value from odradek.outbox where (topic, position) = (it.topic, it.position))),
           version, author, "isOfTable"
         from json_to_recordset(${json(rejected)}) as it (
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
        `select 'true' as answer, setval('odradek.positions', ${position}),
           (select count(odradek.request_reconciliation(topic, 'the log was ahead of Postgres')) from odradek.topics)
         where pg_sequence_last_value('odradek.positions') < ${position}`,
      ),
    );
    if (wasBehind)
      port.logger.error(
        'Postgres was restored, and its clock is behind: rooms may lack what odradek.publish has sent since',
      );
  }
}
