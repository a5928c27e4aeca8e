/** All partitions that a server follows, and which of them has a room. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import type { Stores } from '../../store/open-stores.ts';
import type { IndexedTable } from '../../store/state/index-entries.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { partitionOfRoom } from '../../records/partition.ts';
import { Appender, type AppenderOptions, type RoomLog } from './writes/appender.ts';
import type { ServerWriter } from './writes/server-writer.ts';
import { RoomsConfigError, type TopicFacts } from './create-topics.ts';
import { FollowedPartition, type FollowOptions } from './followed-partition.ts';
import { PartitionClient, type Brokers } from './partition-client.ts';
import { HighTime } from './high-time.ts';
import { Landmarks } from './landmarks.ts';
import { isStateReplaced, noteLineage, type Lineage } from './lineage.ts';
import { NotOwner } from './not-owner.ts';
import { readRows } from './room-rows.ts';
import { StateLosses } from './state-losses.ts';
import type { Place } from './log-port.ts';
import { WatchNotes } from './watch-notes.ts';

/** A room of the state topic that no page can name. Its rows are the numbers of partitions, by `TOPIC/ID`. */
const PARTITION_COUNTS = '\u0000partitions';

export type RoomLogsOptions = Pick<
  FollowOptions,
  | 'budgets'
  | 'counters'
  | 'logger'
  | 'warnings'
  | 'beforeDelivery'
  | 'mayDeliver'
  | 'onGap'
  | 'onSized'
> &
  AppenderOptions & {
    readonly brokers: Brokers;
    readonly stores: Stores;
    readonly serverWriter: ServerWriter;
    /** Whether only the state topic is followed until `followOnly` is called. */
    readonly isShared?: boolean;
    /** Whether the stores sum up the bytes of each author's rows. */
    readonly hasQuotas?: boolean;
    /** Set in an app with files. All its topics then have an index of files, also those of other versions. */
    readonly unusedFileMs?: number | undefined;
    /** Whether pages may write to this topic of rows, or see it under a view. */
    readonly needsLandmarks: (topic: string) => boolean;
    /** Whether the topic or one of its tables has a view in any room. */
    readonly hasView: (topic: string) => boolean;
    /** The topic and its tables, as far as the app has them. */
    readonly tablesOf: (topic: string) => readonly IndexedTable[];
  };

type PartitionTest = (partition: number, partitionCount: number) => boolean;

interface Topic extends Pick<FollowOptions, 'firstId' | 'checkPartitions'> {
  readonly facts: TopicFacts;
  /** By partition. Undefined if it is not followed. */
  readonly logs: (RoomLog | undefined)[];
}

export class RoomLogs {
  readonly highTime: HighTime;
  readonly stateLosses: StateLosses;
  readonly #options: RoomLogsOptions;
  readonly #topics = new Map<string, Topic>();
  readonly #running = new Map<RoomLog, Promise<void>>();
  /** The topics of other versions that are followed. */
  readonly #others = new Set<string>();
  #lineage: Lineage | undefined;
  #stateTopic = '';
  #isClosed = false;
  #isWanted: PartitionTest;
  /** Stores are opened and removed in turns, because a removal would take one that is being opened. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: RoomLogsOptions) {
    this.#options = options;
    this.highTime = new HighTime(options.brokers.leaders.cluster.host.clock);
    this.#isWanted = () => !options.isShared;
    const { serverWriter, logger } = options;
    this.stateLosses = new StateLosses({ state: () => this.state, serverWriter, logger });
  }

  /** The partition of the state topic. */
  get state(): RoomLog {
    return this.at(this.#stateTopic, 0)!;
  }

  /** False until the state topic is followed. */
  get isStateFull(): boolean {
    return this.#topics.get(this.#stateTopic)?.logs[0]?.partition.lacksSpace ?? false;
  }

  /** Asks the store of the state topic, and waits if that is being built. */
  askState<T>(query: (store: RoomStore) => T): Promise<T> {
    const { partition } = this.state;
    return partition.despiteDamage(() => partition.ask(query));
  }

  syncState(): Promise<void> {
    return this.state.partition.sync();
  }

  /** Replaces a row of the state topic by what `next` makes of its latest text. Null deletes the row, and undefined leaves it. */
  changeState(
    room: string,
    key: string,
    next: (stored: string | undefined) => string | null | undefined,
  ): Promise<void> {
    return this.#options.serverWriter.change(this.state, room, key, (value) => {
      const text = next(value && utf8Decode(value));
      return typeof text === 'string' ? utf8Encode(text) : text;
    });
  }

  get lineage(): Lineage {
    return this.#lineage!;
  }

  /** All servers of the app have the same, also after a restore or a move. */
  get secret(): string {
    return this.#lineage!.secret;
  }

  /** Resolves when all partitions are read to their end, except those that need long for it. */
  async open(state: TopicFacts, topics: readonly TopicFacts[]): Promise<void> {
    this.#stateTopic = state.name;
    await this.#follow(state, state.id, 1, (id) => {
      this.stateLosses.add();
      return Promise.resolve(id);
    });
    await this.state.partition.whenUpToDate();
    if (await isStateReplaced(this.state, topics)) this.stateLosses.add();
    await this.stateLosses.whenNoted();
    this.#lineage = await noteLineage(this.#options, this.state, topics);
    for (const topic of topics) await this.#followRooms(topic);
    if (!this.#options.isShared) await this.#inTurn(() => this.#removeUnusedStores());
    await Promise.all(this.all().map(({ partition }) => partition.started));
  }

  async whenUpToDate(): Promise<void> {
    await Promise.all(this.all().map(({ partition }) => partition.whenUpToDate()));
  }

  /** Leaves the other partitions at once. Resolves when their stores are gone, and the wanted ones are being read. */
  followOnly(isWanted: PartitionTest): Promise<void> {
    this.#isWanted = isWanted;
    for (const topic of this.#topics.values())
      for (const at of topic.logs.keys())
        if (!this.#wants(topic, at)) this.#leavePartition(topic, at);
    return this.#inTurn(async () => {
      for (const topic of this.#topics.values()) await this.#openWanted(topic);
      await this.#removeUnusedStores();
    });
  }

  /** Resolves when the stores of the partitions that were left so far are deleted. Rejects if the disk refuses that. */
  async whenLeftStoresAreGone(): Promise<void> {
    const { stores } = this.#options;
    await this.#turn;
    if (stores.removalError() !== undefined) await this.#inTurn(() => this.#removeUnusedStores());
    if (stores.removalError() !== undefined) throw stores.removalError();
  }

  /** Resolves when everything that was acknowledged before the call has reached the listeners. */
  async sync(): Promise<void> {
    await Promise.all(this.all().map(({ partition }) => partition.sync()));
  }

  /** The topics with which any server of the app has ever started. */
  async declared(): Promise<string[]> {
    const { partition } = this.state;
    const rows = await partition.whenSynced(() => readRows(partition, PARTITION_COUNTS));
    const names = rows.flatMap(({ key }) => key!.split('/', 1));
    return [...new Set(names)].sort();
  }

  /** Follows these topics of other versions, and no others. It does not wait for their stores. One call must end before the next. */
  async followOthers(
    names: readonly string[],
    factsOf: (name: string) => Promise<TopicFacts>,
  ): Promise<void> {
    const left = [...this.#others].filter((name) => !names.includes(name));
    for (const name of left) this.#leave(name);
    if (left.length > 0) await this.#inTurn(() => this.#removeUnusedStores());
    for (const name of names) {
      this.#others.add(name);
      try {
        if (!this.#topics.has(name)) await this.#followRooms(await factsOf(name));
      } catch (error) {
        // With only some of its partitions, rooms would be sought in the wrong ones.
        this.#leave(name);
        throw error;
      }
    }
  }

  /** Without the topics of other versions. */
  all(): RoomLog[] {
    return [...this.#topics.keys()].flatMap((name) =>
      this.#others.has(name) ? [] : this.partitionsOf(name),
    );
  }

  /** Only those that this server follows. */
  partitionsOf(topic: string): readonly RoomLog[] {
    return this.#topics.get(topic)!.logs.filter((log) => log !== undefined);
  }

  /** Including those that this server does not follow. */
  partitionCountOf(topic: string): number {
    return this.#topics.get(topic)!.logs.length;
  }

  /** Including those that this server does not follow. */
  allPartitionsOf(topic: string): Place[] {
    return this.#topics.get(topic)!.logs.map((_, partition) => ({ topic, partition }));
  }

  isInPartition(room: string, { topic, partition }: Place): boolean {
    return partitionOfRoom(room, this.partitionCountOf(topic)) === partition;
  }

  /** Whether the topic keeps the latest value of each key. */
  hasRows(topic: string): boolean {
    return this.#topics.get(topic)!.facts.hasRows;
  }

  /** Undefined if this server does not follow it. */
  at(topic: string, partition: number): RoomLog | undefined {
    return this.#topics.get(topic)!.logs[partition];
  }

  /** Throws `NotOwner` if this server does not follow it. */
  logAt({ topic, partition }: Place): RoomLog {
    const log = this.at(topic, partition);
    if (log === undefined) throw new NotOwner(`${topic}-${partition}`);
    return log;
  }

  /** Throws `NotOwner` if this server does not follow the room's partition. */
  of(topic: string, room: string): RoomLog {
    const { logs } = this.#topics.get(topic)!;
    const log = logs[partitionOfRoom(room, logs.length)];
    if (log === undefined) throw new NotOwner('the room');
    return log;
  }

  /** When the servers first saw the topic since it was last created. Undefined if the state topic has lost that. */
  async createdMs({ client, topicId }: FollowedPartition): Promise<number | undefined> {
    const { partition } = this.state;
    return (await partition.row(PARTITION_COUNTS, `${client.topic}/${topicId}`))?.timestampMs;
  }

  /** For a server that gives pages no further positions. Never rejects. Undefined if there is nothing to note. */
  noteWatches(): Promise<unknown> | undefined {
    const noting = this.all().flatMap(({ partition }) => partition.watcher?.noteNow() ?? []);
    return noting.length === 0 ? undefined : Promise.all(noting);
  }

  /** Resolves when nothing is added to the stores any more. The caller closes the cluster meanwhile. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const log of this.#running.keys()) stop(log);
    await Promise.all([...this.#running.values(), this.#turn]);
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }

  #wants({ facts, logs }: Topic, partition: number): boolean {
    return facts.name === this.#stateTopic || this.#isWanted(partition, logs.length);
  }

  /** Resolves when the partitions that were left do not use their stores any more. */
  async #whenLeft(): Promise<void> {
    for (const [{ partition }, running] of this.#running)
      if (partition.changes.isClosed) await running;
  }

  /** No erasure would reach their rows. */
  async #removeUnusedStores(): Promise<void> {
    await this.#whenLeft();
    if (this.#isClosed) return;
    await this.#options.stores.keepOnly(
      Array.from(this.#running.keys(), ({ partition: { client } }) =>
        storeNameOf(client.topic, client.partition),
      ),
    );
  }

  #leavePartition({ logs }: Topic, partition: number): void {
    const log = logs[partition];
    if (log === undefined) return;
    logs[partition] = undefined;
    void log.partition.watcher?.noteNow();
    this.#options.serverWriter.leave(log);
    stop(log);
    log.partition.client.disconnect();
  }

  #leave(other: string): void {
    const topic = this.#topics.get(other);
    for (const at of topic?.logs.keys() ?? []) this.#leavePartition(topic!, at);
    for (const all of [this.#others, this.#topics]) all.delete(other);
  }

  async #followRooms(topic: TopicFacts): Promise<void> {
    const firstId = await this.#firstId(topic);
    const count = await this.#partitionCount({ ...topic, id: firstId });
    await this.#follow(topic, firstId, count, async (newId, partitionCount) => {
      const id = await this.#firstId({ ...topic, id: newId });
      const now = await this.#partitionCount({ ...topic, id, partitionCount });
      if (now !== count)
        throw new RoomsConfigError(
          `${topic.name} was created again with ${now} partitions instead of ${count}: restart this server`,
        );
      return id;
    });
  }

  async #firstId(topic: TopicFacts): Promise<string> {
    const isIt = ({ name, id }: Lineage['topics'][number]): boolean =>
      name === topic.name && id === topic.id;
    if (!this.#lineage!.topics.some(isIt))
      this.#lineage = await noteLineage(this.#options, this.state, [topic]);
    return this.#lineage!.topics.find(isIt)!.firstId;
  }

  /** Added partitions would move rooms away from their records. So all servers keep the number that the first has seen. */
  async #partitionCount(topic: TopicFacts): Promise<number> {
    let count = topic.partitionCount;
    await this.changeState(PARTITION_COUNTS, `${topic.name}/${topic.id}`, (stored) => {
      if (stored === undefined) return String(topic.partitionCount);
      count = Number(stored);
      return undefined;
    });
    if (count >= 1 && count <= topic.partitionCount) return count;
    throw new RoomsConfigError(
      `the rooms of ${topic.name} are in ${count} partitions, but it has ${topic.partitionCount}`,
    );
  }

  #follow(
    facts: TopicFacts,
    firstId: string,
    partitionCount: number,
    checkPartitions: FollowOptions['checkPartitions'],
  ): Promise<void> {
    const logs = Array.from<RoomLog | undefined>({ length: partitionCount });
    const topic = { facts, firstId, checkPartitions, logs };
    this.#topics.set(facts.name, topic);
    return this.#inTurn(() => this.#openWanted(topic));
  }

  async #openWanted(topic: Topic): Promise<void> {
    const { facts, firstId, checkPartitions, logs } = topic;
    const { name, id, hasRows, tombstonesMs } = facts;
    const partitionCount = logs.length;
    const hasQuotas = name !== this.#stateTopic && !this.#others.has(name);
    const onSized = hasQuotas ? this.#options.onSized : undefined;
    for (let number = 0; number < partitionCount; number++) {
      if (logs[number] !== undefined || !this.#wants(topic, number)) continue;
      await this.#whenLeft();
      if (this.#topics.get(name) !== topic || !this.#wants(topic, number)) continue;
      const store = this.#options.stores.storeOf(
        storeNameOf(name, number),
        hasRows,
        hasQuotas && this.#options.hasQuotas,
        hasRows ? this.#options.tablesOf(name) : [],
        name === this.#stateTopic ? undefined : this.#options.unusedFileMs,
      );
      const client = new PartitionClient(this.#options.brokers, name, number);
      const options = { ...this.#options, client, store, hasRows, partitionCount, tombstonesMs };
      const hasLandmarks = hasRows && this.#options.needsLandmarks(name);
      const partition = new FollowedPartition({
        ...options,
        landmarks: hasLandmarks ? new Landmarks(this, client) : undefined,
        watchNotes: this.#options.hasView(name) ? new WatchNotes(this, client) : undefined,
        highTime: this.highTime,
        topicId: id,
        firstId,
        checkPartitions,
        onSized,
        onLostRecords: name === this.#stateTopic ? () => this.stateLosses.add() : undefined,
      });
      const log = (logs[number] = { partition, appender: new Appender(partition, this.#options) });
      if (this.#isClosed) partition.changes.close();
      this.#running.set(
        log,
        partition.run().then(() => void this.#running.delete(log)),
      );
    }
  }
}

const storeNameOf = (topic: string, partition: number): string => `${topic}-${partition}`;

function stop({ partition, appender }: RoomLog): void {
  appender.close();
  partition.changes.close();
  partition.client.close();
}
