/**
 * Under `childOf`, a parent row decides who sees its children. While a topic may lack changes, a write could therefore put a child under a
 * parent that Postgres has hidden, or show a parent whose children Postgres has deleted. So the rooms that get such a write are held
 * until the topic is reconciled.
 *
 * The hold begins without any room, as soon as the lack is known. It then remembers the lack, whose reason a later request can replace.
 */
import { joinName, splitName, tableOfKey } from '@odradek/rooms/bridges';
import type { BridgePort, OutsideChange, SourceLog } from '@odradek/rooms/bridges';
import { bookkeeping, type ReservedConnection } from './connection.ts';
import { mayLackChanges, topicStates, type TopicState } from './topic-states.ts';

/** If a step writes to more further rooms, everybody is held. */
const ROOMS_AT_ONCE = 100;
const ROOMS_MAX = 1000;
/** No page can be in it. */
const NO_ROOM = '\u0000';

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
  /** The rooms that this bridge has added to the hold, which has had that position since. */
  #held: { readonly rooms: Set<string> | 'all'; readonly position: number } | undefined;

  constructor(cursors: Cursors) {
    this.#cursors = cursors;
    this.#tables = new Set(linkedTablesOf(cursors.port));
    this.#topics = linkedTopicsOf(cursors.port);
  }

  /** The statements whose answer is for `noteLacks`. An app without `childOf` needs none. */
  get looking(): string[] {
    return this.#topics.length > 0 ? [topicStates(this.#cursors.rows, this.#topics)] : [];
  }

  noteLacks(states: readonly TopicState[] = []): Promise<void> {
    return this.noteLack(states.filter(mayLackChanges).map(({ topic }) => topic));
  }

  async noteLack(topics: readonly string[]): Promise<void> {
    const added = topics.filter((it) => this.#topics.includes(it) && !this.#holdFor(it));
    if (added.length === 0) return;
    await this.#cursors.log.holdUntilReconciled({ topics: added }, []);
    // A server knows a hold only when it has read it back, which this waits for.
    await this.#cursors.port.recheck({ room: NO_ROOM });
  }

  /** To be called before the lanes are written. */
  async holdRooms(lanes: Iterable<Lane>): Promise<void> {
    if (this.#topics.length === 0) return;
    const linked = [...lanes].filter(({ topic, changes }) =>
      changes.some(({ key }) => key !== null && this.#tables.has(joinName(topic, tableOfKey(key)))),
    );
    if (linked.length === 0) return;
    const { sql, log, port } = this.#cursors;
    // The round that has brought these changes may also have suspended an audience.
    const [states] = await sql.run<[TopicState[]]>(bookkeeping(...this.looking));
    const lacking = states.filter(mayLackChanges).map(({ topic }) => topic);
    const stale = linked.filter(({ topic }) => lacking.includes(topic) || this.#holdFor(topic));
    if (stale.length === 0) return;
    const topics = [...new Set(stale.map(({ topic }) => topic))];
    const isSameHold = topics.every((it) => this.#holdFor(it)?.position === this.#held?.position);
    const held = (isSameHold && this.#held?.rooms) || new Set<string>();
    if (held === 'all') return;
    const rooms = new Set(stale.map(({ room }) => room).filter((room) => !held.has(room)));
    if (rooms.size === 0) return;
    const isAll = rooms.size > ROOMS_AT_ONCE || held.size + rooms.size > ROOMS_MAX;
    const selections = isAll ? [{}] : Array.from(rooms, (room) => ({ room }));
    await log.holdUntilReconciled({ topics }, selections);
    await Promise.all(selections.map((it) => port.recheck(it)));
    const hold = this.#holdFor(topics[0]!);
    this.#held = hold && {
      rooms: isAll ? 'all' : new Set([...held, ...rooms]),
      position: hold.position,
    };
    if (held.size === 0)
      port.logger.info('rooms wait until the parents of their rows are reconciled', {
        topics: topics.join(),
      });
  }

  #holdFor(topic: string): { readonly position: number } | undefined {
    return this.#cursors.log
      .reconciliationHolds()
      .find((it) => !it.isForReaders && it.topics.includes(topic));
  }
}
