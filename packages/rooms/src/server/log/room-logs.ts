/** All partitions that a server follows, and which of them has a room. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import type { Stores } from '../../store/open-stores.ts';
import type { IndexedTable } from '../../store/state/index-entries.ts';
import { partitionOfRoom } from '../../records/partition.ts';
import { Appender, type AppenderOptions, type RoomLog } from './writes/appender.ts';
import type { ServerWriter } from './writes/server-writer.ts';
import { RoomsConfigError, type TopicFacts } from './create-topics.ts';
import { FollowedPartition, type FollowOptions } from './followed-partition.ts';
import { PartitionClient, type Brokers } from './partition-client.ts';
import { noteLineage, type Lineage } from './lineage.ts';
import { readRows } from './room-rows.ts';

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
    /** The topic and its tables, as far as the app has them. */
    readonly tablesOf: (topic: string) => readonly IndexedTable[];
  };

export class RoomLogs {
  readonly #options: RoomLogsOptions;
  readonly #topics = new Map<string, RoomLog[]>();
  readonly #running: Promise<void>[] = [];
  /** The topics of other versions that are followed. */
  readonly #others = new Set<string>();
  #writer: ServerWriter | undefined;
  #lineage: Lineage | undefined;
  #stateTopic = '';
  #isClosed = false;

  constructor(options: RoomLogsOptions) {
    this.#options = options;
  }

  /** The partition of the state topic. */
  get state(): RoomLog {
    return this.#topics.get(this.#stateTopic)![0]!;
  }

  get lineage(): Lineage {
    return this.#lineage!;
  }

  /** All servers of the app have the same, also after a restore or a move. */
  get secret(): string {
    return this.#lineage!.secret;
  }

  /** Resolves when all partitions are read to their end. */
  async open(
    state: TopicFacts,
    topics: readonly TopicFacts[],
    writer: ServerWriter,
  ): Promise<void> {
    this.#stateTopic = state.name;
    this.#writer = writer;
    await this.#follow(state, state.id, 1, (id) => Promise.resolve(id));
    await this.state.partition.whenCurrent();
    this.#lineage = await noteLineage(writer, this.state, topics);
    for (const topic of topics) await this.#followRooms(topic);
    await this.#removeUnusedStores();
    await Promise.all(
      [...this.#topics.values()].flat().map(({ partition }) => partition.whenCurrent()),
    );
  }

  /** Resolves when everything that was acknowledged before the call has reached the listeners. */
  async sync(): Promise<void> {
    await Promise.all(this.all().map(({ partition }) => partition.sync()));
  }

  /** The topics with which any server of the app has ever started. */
  async declared(): Promise<string[]> {
    const { partition } = this.state;
    await partition.sync();
    const names = (await readRows(partition, PARTITION_COUNTS)).flatMap(({ key }) =>
      key!.split('/', 1),
    );
    return [...new Set(names)].sort();
  }

  /** Follows these topics of other versions, and no others. One call must end before the next. */
  async followOthers(
    names: readonly string[],
    factsOf: (name: string) => Promise<TopicFacts>,
  ): Promise<void> {
    const left = [...this.#others].filter((name) => !names.includes(name));
    for (const name of left) this.#leave(name);
    if (left.length > 0) await this.#removeUnusedStores();
    for (const name of names) {
      this.#others.add(name);
      try {
        if (!this.#topics.has(name)) await this.#followRooms(await factsOf(name));
      } catch (error) {
        // With only some of its partitions, rooms would be sought in the wrong ones.
        this.#leave(name);
        throw error;
      }
      await Promise.all(this.partitionsOf(name).map(({ partition }) => partition.sync()));
    }
  }

  /** Without the topics of other versions. */
  all(): RoomLog[] {
    return [...this.#topics].flatMap(([name, logs]) => (this.#others.has(name) ? [] : logs));
  }

  partitionsOf(topic: string): readonly RoomLog[] {
    return this.#topics.get(topic)!;
  }

  /** Including those that this server does not follow. */
  partitionCountOf(topic: string): number {
    return this.partitionsOf(topic).length;
  }

  /** Undefined if this server does not follow it. */
  at(topic: string, partition: number): RoomLog | undefined {
    return this.partitionsOf(topic)[partition];
  }

  of(topic: string, room: string): RoomLog {
    const logs = this.partitionsOf(topic);
    return logs[partitionOfRoom(room, logs.length)]!;
  }

  /** When the servers first saw the topic since it was last created. Undefined if the state topic has lost that. */
  async createdMs({ client, topicId }: FollowedPartition): Promise<number | undefined> {
    const { partition } = this.state;
    return (await partition.row(PARTITION_COUNTS, `${client.topic}/${topicId}`))?.timestampMs;
  }

  /** Resolves when nothing is added to the stores any more. The caller closes the cluster meanwhile. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const log of [...this.#topics.values()].flat()) stop(log);
    await Promise.all(this.#running);
  }

  /** No erasure would reach their rows. */
  #removeUnusedStores(): Promise<void> {
    return this.#options.stores.keepOnly(
      [...this.#topics].flatMap(([topic, logs]) => logs.map((_, at) => storeNameOf(topic, at))),
    );
  }

  #leave(other: string): void {
    for (const log of this.#topics.get(other) ?? []) stop(log);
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
      this.#lineage = await noteLineage(this.#writer!, this.state, [topic]);
    return this.#lineage!.topics.find(isIt)!.firstId;
  }

  /** Added partitions would move rooms away from their records. So all servers keep the number that the first has seen. */
  async #partitionCount(topic: TopicFacts): Promise<number> {
    let count = topic.partitionCount;
    await this.#writer!.change(
      this.state,
      PARTITION_COUNTS,
      `${topic.name}/${topic.id}`,
      (stored) => {
        if (stored === undefined) return utf8Encode(String(topic.partitionCount));
        count = Number(utf8Decode(stored));
        return undefined;
      },
    );
    if (count >= 1 && count <= topic.partitionCount) return count;
    throw new RoomsConfigError(
      `the rooms of ${topic.name} are in ${count} partitions, but it has ${topic.partitionCount}`,
    );
  }

  async #follow(
    { name, id, hasRows, tombstonesMs }: TopicFacts,
    firstId: string,
    partitionCount: number,
    checkPartitions: FollowOptions['checkPartitions'],
  ): Promise<void> {
    const logs: RoomLog[] = [];
    this.#topics.set(name, logs);
    const hasQuotas = name !== this.#stateTopic && !this.#others.has(name);
    const onSized = hasQuotas ? this.#options.onSized : undefined;
    for (let number = 0; number < partitionCount; number++) {
      const store = await this.#options.stores.open(
        storeNameOf(name, number),
        hasRows,
        onSized !== undefined,
        hasRows ? this.#options.tablesOf(name) : [],
      );
      const client = new PartitionClient(this.#options.brokers, name, number);
      const options = { ...this.#options, client, store, hasRows, partitionCount, tombstonesMs };
      const partition = new FollowedPartition({
        ...options,
        topicId: id,
        firstId,
        checkPartitions,
        onSized,
      });
      logs.push({ partition, appender: new Appender(partition, this.#options) });
      if (this.#isClosed) partition.changes.close();
      this.#running.push(partition.run());
    }
  }
}

const storeNameOf = (topic: string, partition: number): string => `${topic}-${partition}`;

function stop({ partition, appender }: RoomLog): void {
  appender.close();
  partition.changes.close();
  partition.client.close();
}
