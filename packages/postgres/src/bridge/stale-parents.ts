/**
 * Under `childOf`, a parent row decides who sees its children. While a topic may lack changes, a write could therefore put a child under a
 * parent that Postgres has hidden, or show a parent whose children Postgres has deleted. So the rooms that get such a write are held
 * until the topic is reconciled.
 *
 * The hold begins without any room, as soon as the lack is known. It then remembers the lack, whose reason a later request of the log can replace.
 * A pause begins it only in a table of parents or children. But any pause prolongs it, because a reconciliation then leaves stray rows in the rooms.
 */
import { joinName, splitName, tableOfKey } from '@odradek/rooms/bridges';
import type { BridgePort, OutsideChange, SourceLog } from '@odradek/rooms/bridges';
import { audiencesOf } from '../mutations/changed-rows.ts';
import { MAY_HAVE_MISSED_CHANGES } from '../tables/fingerprint.ts';
import { bookkeeping, type ReservedConnection } from './connection.ts';
import { awaitsRepair, topicStates, type TopicState } from './topic-states.ts';

/** If a step writes to more further rooms, everybody is held. */
const ROOMS_AT_ONCE = 100;
const ROOMS_MAX = 1000;

/** What this file needs of the class `Cursors`, which holds it. */
interface Cursors {
  readonly sql: ReservedConnection;
  readonly port: BridgePort;
  readonly log: SourceLog;
  readonly rows: string;
}

interface Lane {
  readonly room: string;
  readonly topic: string;
  readonly changes: readonly OutsideChange[];
}

/** The rooms that this bridge has added to a hold, which has had that position since. */
interface Held {
  readonly rooms: ReadonlySet<string> | 'all';
  readonly position: number;
}

const linkedTablesOf = ({ app }: BridgePort): string[] =>
  (app.links ?? []).flatMap(({ parent, child }) => [parent, child]);

/** The topics that have parents and children. */
export const linkedTopicsOf = (port: BridgePort): string[] => [
  ...new Set(linkedTablesOf(port).map((name) => splitName(name)[0])),
];

export class StaleParents {
  readonly #cursors: Cursors;
  readonly #tables: ReadonlySet<string>;
  readonly #topics: readonly string[];
  /** By topic. */
  readonly #held = new Map<string, Held>();

  constructor(cursors: Cursors) {
    this.#cursors = cursors;
    this.#tables = new Set(linkedTablesOf(cursors.port));
    this.#topics = linkedTopicsOf(cursors.port);
  }

  /** The statements whose answer is for `noteLacks`. An app without `childOf` needs none. */
  get looking(): string[] {
    return this.#topics.length > 0 ? [topicStates(this.#cursors.rows, this.#topics)] : [];
  }

  /**
   * A statement that finds the topics for which tables/watch.ts will request a repair when it next looks, as after a trigger was disabled.
   * It has to precede a look at the states, or that request could come between them.
   */
  #fingerprinting(topics: readonly string[]): string {
    const tables = [...this.#tables].filter((it) => topics.includes(splitName(it)[0]));
    return `set local jit = off; select to_json(array(
      select topic from (${audiencesOf(tables)}) as audience where ${MAY_HAVE_MISSED_CHANGES}
    ))::text as answer`;
  }

  /** Those of the topics with a noted lack whose repair has not been requested yet. */
  async unrepaired(): Promise<string[]> {
    const topics = this.#topics.filter((it) => this.isLacking(it));
    if (topics.length === 0) return [];
    const reading = bookkeeping(this.#fingerprinting(topics));
    return (await this.#cursors.sql.run<[string[]]>(reading))[0];
  }

  /** Whether a lack has been noted, and the topic is not reconciled yet. */
  isLacking(topic: string): boolean {
    return this.#holdFor(topic) !== undefined;
  }

  noteLacks(states: readonly TopicState[] = []): Promise<void> {
    return this.noteLack(states.filter((it) => this.#mayLack(it)).map(({ topic }) => topic));
  }

  noteLack(topics: readonly string[]): Promise<void> {
    return this.noteLoss(topics.filter((it) => !this.isLacking(it)));
  }

  /** As `noteLack`, but it also renews a hold, which the bridge that has the turn may be about to end. */
  async noteLoss(topics: readonly string[]): Promise<void> {
    const linked = topics.filter((it) => this.#topics.includes(it));
    await Promise.all(linked.map((topic) => this.#extendHold(topic, [])));
  }

  /** To be called before the lanes are written. */
  async holdRooms(lanes: Iterable<Lane>): Promise<void> {
    if (this.#topics.length === 0) return;
    const linked = [...lanes].filter(({ topic, changes }) =>
      changes.some(({ key }) => key !== null && this.#isLinked(topic, key)),
    );
    if (linked.length === 0) return;
    // The round that has brought these changes may also have suspended an audience.
    const [unrepaired, states] = await this.#cursors.sql.run<[string[], TopicState[]]>(
      bookkeeping(this.#fingerprinting(linked.map(({ topic }) => topic)), ...this.looking),
    );
    for (const state of states) {
      const { topic } = state;
      const rooms = linked.filter((it) => it.topic === topic).map(({ room }) => room);
      if (this.#mayLack(state) || this.isLacking(topic) || unrepaired.includes(topic))
        await this.#add(topic, rooms);
    }
  }

  async #add(topic: string, written: readonly string[]): Promise<void> {
    const { port } = this.#cursors;
    const last = this.#held.get(topic);
    const isSameHold = last !== undefined && last.position === this.#holdFor(topic)?.position;
    const held = isSameHold ? last.rooms : new Set<string>();
    if (held === 'all') return;
    const rooms = written.filter((room) => !held.has(room));
    if (rooms.length === 0) return;
    const isAll = rooms.length > ROOMS_AT_ONCE || held.size + rooms.length > ROOMS_MAX;
    const selections = isAll ? [{}] : rooms.map((room) => ({ room }));
    await this.#extendHold(topic, selections);
    const position = this.#holdFor(topic)?.position ?? 0;
    await Promise.all(selections.map((it) => port.recheck(it)));
    this.#held.set(topic, { rooms: isAll ? 'all' : new Set([...held, ...rooms]), position });
    if (held.size === 0)
      port.logger.info('rooms wait until the parents of their rows are reconciled', { topic });
  }

  #extendHold(topic: string, selections: readonly { room?: string }[]): Promise<void> {
    return this.#cursors.log.holdUntilReconciled({ topics: [topic], cause: 'parents' }, selections);
  }

  /** `name` is a stored key, or the name of an audience. */
  #isLinked(topic: string, name: string): boolean {
    return this.#tables.has(joinName(topic, tableOfKey(name)));
  }

  #mayLack(state: TopicState): boolean {
    return state.interrupted.some((it) => this.#isLinked(state.topic, it)) || awaitsRepair(state);
  }

  #holdFor(topic: string): { readonly position: number } | undefined {
    return this.#cursors.log
      .reconciliationHolds()
      .find(({ cause, topics }) => cause === 'parents' && topics[0] === topic);
  }
}
