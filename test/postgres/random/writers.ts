/**
 * The app's overlapping transactions. One statement runs at a time, so the order of the commits is known, and any error
 * is the fault of what follows the tables.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import type { SeededRandom } from '../../../packages/simulator/src/seeded-random.ts';
import type { Statements } from './statements.ts';
import { LANES } from './tables.ts';

interface Session {
  readonly client: pg.Client;
  /** Of its transaction. Undefined if it has none. */
  events: number[] | undefined;
  /** The number of events at each savepoint. */
  savepoints: number[];
  due: string[];
}

export class Writers {
  /** Of the statements. */
  count = 0;
  /** The committed events in the order of the commits, since `forgetEvents`. All are above `eventsAfter`. */
  events: number[] = [];
  eventsAfter = 0;
  readonly #url: string;
  readonly #random: SeededRandom;
  readonly #statements: Statements;
  readonly #sessions = new Map<number, Session>();

  constructor(url: string, random: SeededRandom, statements: Statements) {
    this.#url = url;
    this.#random = random;
    this.#statements = statements;
  }

  /** Leaves transactions open. */
  async work(steps: number): Promise<void> {
    for (let step = 0; step < steps; step++) {
      if (this.#random.below(60) === 0) await this.alone(this.#statements.cascade());
      else await this.#step(this.#random.below(LANES));
      // Bridges take their snapshots in between.
      if (this.#random.below(8) === 0) await sleep(this.#random.below(10));
    }
  }

  /** Runs as one transaction, after all others have committed. */
  async alone(text: string): Promise<void> {
    await this.commitAll();
    await this.#run(0, text);
  }

  async commitAll(): Promise<void> {
    for (const lane of this.#sessions.keys()) await this.#end(lane, 'commit');
  }

  forgetEvents(): void {
    [this.events, this.eventsAfter] = [[], this.#statements.newId()];
  }

  /** Open transactions are lost. */
  async disconnect(): Promise<void> {
    for (const { client } of this.#sessions.values()) await client.end();
    this.#sessions.clear();
  }

  async #step(lane: number): Promise<void> {
    const session = await this.#sessionOf(lane);
    if (session.events === undefined) {
      [session.events, session.savepoints] = [[], []];
      await this.#run(
        lane,
        `begin isolation level ${lane === 0 ? 'serializable' : 'read committed'}`,
      );
    }
    const { events, savepoints, due } = session;
    const kind = due.length > 0 ? Infinity : this.#random.below(24);
    if (kind < 6) return this.#end(lane, kind === 0 ? 'rollback' : 'commit');
    if (kind < 9) {
      events.push(this.#statements.newId());
      due.push(`select odradek.publish('team/0', 'news', null, '${events.at(-1)}')`);
    } else if (kind < 11) {
      savepoints.push(events.length);
      due.push('savepoint s');
    } else if (kind < 15 && savepoints.length > 0) {
      const count = savepoints.pop()!;
      if (kind > 11) events.length = count;
      due.push(kind > 11 ? 'rollback to s; release s' : 'release s');
    } else if (due.length === 0) due.push(...this.#statements.ofLane(lane));
    await this.#run(lane, due.shift()!);
  }

  async #end(lane: number, how: 'commit' | 'rollback'): Promise<void> {
    const session = await this.#sessionOf(lane);
    if (session.events === undefined) return;
    for (const text of [...session.due.splice(0), how]) await this.#run(lane, text);
    if (how === 'commit') this.events.push(...session.events);
    session.events = undefined;
  }

  async #run(lane: number, text: string): Promise<void> {
    this.count++;
    const { client } = await this.#sessionOf(lane);
    await client.query(text).catch((cause: unknown) => {
      throw new Error(`a statement of the app has failed: ${text}`, { cause });
    });
  }

  async #sessionOf(lane: number): Promise<Session> {
    if (!this.#sessions.has(lane)) {
      const client = new pg.Client({ connectionString: this.#url, lock_timeout: 60_000 });
      await client.on('error', () => {}).connect();
      this.#sessions.set(lane, { client, events: undefined, savepoints: [], due: [] });
    }
    return this.#sessions.get(lane)!;
  }
}
