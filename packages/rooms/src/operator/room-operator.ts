/** What the command and the console do with the rooms of an app. It needs only Kafka's protocol. */
import type { Cluster } from '@odradek/client';
import type { AbortSignalLike } from '@odradek/ports';
import type { StoreLabel } from '../files/store-label.ts';
import { splitName } from '../queries/tables.ts';
import { problemOfRoom } from '../records/keys.ts';
import { mergeActivities, type ActivityReport, type ActivityScope } from './activity-report.ts';
import { Questioner } from './questioner.ts';
import {
  type DeletedRoom,
  OFFSETS_PER_ANSWER_MAX,
  ROOMS_PER_ANSWER_MAX,
  type AppTopic,
  type Exchanges,
  type RoomDescription,
  type RoomSummary,
} from './questions.ts';
import { follow, readAt, type StoredRecord } from './stored-records.ts';
import { withRelayed, type UserReport } from './user-report.ts';

const USER_ID_LENGTH_MAX = 255;

export interface RoomsPage {
  readonly rooms: readonly RoomSummary[];
  /** Pass it as `after` to get more. The next page can be empty. */
  readonly next: string | undefined;
}

export interface RecordsPage {
  /** Oldest first. Events have their present values, each in the version of its writer. */
  readonly records: readonly StoredRecord[];
  /** Pass it as `before` to get older records. Undefined if there are none. */
  readonly older: number | undefined;
  /** The records that are written later, and 'deleted' where the room is deleted. As for a page's `follow`, no change comes. */
  follow(signal: AbortSignalLike): AsyncIterable<StoredRecord | 'deleted'>;
}

/** Its calls reject with `RoomServerError` if no room server runs, and with RangeError for an invalid name of a room. */
export class RoomOperator {
  readonly #cluster: Cluster;
  readonly #questioner: Questioner;

  constructor(cluster: Cluster, app: string) {
    this.#cluster = cluster;
    this.#questioner = new Questioner(cluster, app);
  }

  async topics(): Promise<readonly AppTopic[]> {
    return (await this.#questioner.call()).topics;
  }

  /** Undefined if the app has no files, or keeps them in memory or at the edge. */
  async fileStore(): Promise<StoreLabel | undefined> {
    return (await this.#questioner.call()).fileStore;
  }

  /** Up to `count` rooms that have records, in no particular order. With `isOnline`, those with members, by name. */
  async list({ after, count, ...filter }: Exchanges['list']['question']): Promise<RoomsPage> {
    const rooms: RoomSummary[] = [];
    // Each server has its own order.
    let [, server, place] = /^(.*?)\.(.*)$/s.exec(after ?? '') ?? [];
    if (after !== undefined && server === undefined)
      throw new RangeError('`after` must be the `next` of an earlier list');
    do {
      const wanted = Math.min(ROOMS_PER_ANSWER_MAX, count - rooms.length);
      const question = { ...filter, after: place, count: wanted };
      const answer = await this.#questioner.ask('list', question, server);
      rooms.push(...answer.rooms);
      [server, place] = [answer.server, answer.next];
    } while (place !== undefined && rooms.length < count);
    return { rooms, next: place === undefined ? undefined : `${server}.${place}` };
  }

  async describe(room: string): Promise<RoomDescription> {
    const { topics, online, members, revisions } = await this.#questioner.ask(
      'describe',
      named(room),
    );
    return { room, topics, online, members, revisions };
  }

  /** A user's connections and last refusals, on all servers. Rejects with RangeError for an invalid id. */
  async user(user: string): Promise<UserReport> {
    checkUserId(user);
    const { answers, silent } = await this.#questioner.askAll('user', { user });
    const all = [...answers.values()];
    const relayed = all.flatMap((it) => it.relayed ?? []);
    return {
      user,
      connectionCount: all.reduce((sum, { connectionCount }) => sum + connectionCount, 0),
      connections: all
        .flatMap((it) => it.connections)
        .map((it) => withRelayed(it, relayed))
        .sort((a, b) => a.connectedMs - b.connectedMs),
      refusals: [...answers]
        .flatMap(([server, { refusals }]) => refusals.map((it) => ({ ...it, server })))
        .sort((a, b) => b.atMs - a.atMs),
      servers: [...answers.keys()].sort(),
      silentServers: silent,
    };
  }

  /** The open queries, the waiting writes and the last refusals of all servers. */
  async activity({ room, user }: ActivityScope = {}): Promise<ActivityReport> {
    if (room !== undefined) named(room);
    if (user !== undefined) checkUserId(user);
    const { answers, silent } = await this.#questioner.askAll('activity', { room, user });
    return {
      ...mergeActivities([...answers.values()]),
      servers: [...answers.keys()].sort(),
      silentServers: silent,
    };
  }

  /**
   * The last `count` events, or the rows that were changed last, in front of the offset `before`. A topic comes with all
   * its tables, and `TOPIC/TABLE` gives one of them.
   */
  async records(
    room: string,
    topic: string,
    { count, before }: { readonly count: number; readonly before?: number | undefined },
  ): Promise<RecordsPage> {
    const ask = (wanted: number, end: number | undefined) =>
      this.#questioner.ask('offsets', {
        ...named(room),
        topic,
        before: end,
        count: Math.min(OFFSETS_PER_ANSWER_MAX, wanted),
      });
    const first = await ask(count, before);
    let { offsets, hasOlder } = first;
    const edits = new Map(first.edits);
    while (hasOlder && offsets.length < count) {
      const earlier = await ask(count - offsets.length, offsets[0]);
      [offsets, hasOlder] = [earlier.offsets.concat(offsets), earlier.hasOlder];
      for (const [event, edit] of earlier.edits ?? []) edits.set(event, edit);
    }
    const [name, table] = splitName(topic);
    const place = {
      room,
      topic: name,
      table,
      hasRows: first.hasRows === true,
      partition: first.partition,
    };
    return {
      records: await readAt(this.#cluster, place, offsets, edits),
      older: hasOlder ? offsets[0] : undefined,
      follow: (signal) => follow(this.#cluster, place, first.nextOffset, signal),
    };
  }

  /** As `delete` of the app's server code. After `OutcomeUnknown` it can be repeated. */
  async delete(room: string): Promise<DeletedRoom> {
    const { isErased, leavesFiles, copies, remaining } = await this.#questioner.ask(
      'delete',
      named(room),
    );
    return {
      isErased,
      ...(leavesFiles && { leavesFiles }),
      ...(copies && { copies }),
      ...(remaining && { remaining }),
    };
  }

  async recheck(selection: Exchanges['recheck']['question']): Promise<void> {
    if (selection.room !== undefined) named(selection.room);
    await this.#questioner.ask('recheck', selection);
  }

  /** The cluster stays open. */
  close(): Promise<void> {
    return this.#questioner.close();
  }
}

function checkUserId(user: string): void {
  if (user === '' || user.length > USER_ID_LENGTH_MAX)
    throw new RangeError(`the id of a user has 1 to ${USER_ID_LENGTH_MAX} characters`);
}

function named(room: string): { readonly room: string } {
  const problem = problemOfRoom(room);
  if (problem !== undefined) throw new RangeError(problem);
  return { room };
}
