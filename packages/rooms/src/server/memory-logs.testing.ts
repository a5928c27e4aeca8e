/** The logs of a server in memory, with real stores. Each topic has one partition, and each record is a batch. */
import { Admin, BrokerError } from '@odradek/client';
import { joined } from '@odradek/ports/joined';
import { buildBatch, crc32cJs, offset as asOffset, type HeaderInput } from '@odradek/protocol';
import { ErrorCode, utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { TopicSeals } from '@odradek/protocol/seal';
import { onTestFinished, vi } from 'vitest';
import type { App } from '../app/rules.ts';
import { AUTHOR_HEADER, MARK_HEADER, WRITE_HEADER, recordKeyOf } from '../records/keys.ts';
import type { RoomStore } from '../store/state/room-store.ts';
import { fakeServices, type FakeServices } from './fake-services.testing.ts';
import { applyRecord } from './log/apply-record.ts';
import { LogRecord, textHeader } from './log/log-record.ts';
import { Partition } from './log/partition.testing.ts';
import type { Accepted } from './log/writes/write.ts';
import type { Services } from './services.ts';
import { Changes } from './waiting.ts';

export interface NewRecord {
  /** The default is `a`. */
  readonly room?: string;
  readonly key?: string | null;
  /** The default is `1`. */
  readonly value?: string | Uint8Array | null;
  /** The default is `bob`. */
  readonly author?: string | null;
  readonly mark?: string | undefined;
  readonly headers?: readonly HeaderInput[];
  /** The store does not hear of it. */
  readonly isUnlisted?: boolean;
}

interface Listener {
  readonly room: string;
  onRecord(record: LogRecord): void;
}

/** It has the members of `FollowedPartition` that the tests need. */
export class MemoryPartition {
  readonly topic: string;
  readonly hasRows: boolean;
  readonly seals: TopicSeals;
  readonly changes: Changes;
  readonly client: object;
  readonly log: LogRecord[] = [];
  readonly listeners: Set<Listener> = new Set();
  topicId = 'first';
  logStart = 0;
  wholeFrom = 0;
  readonly #logs: MemoryLogs;
  readonly #stored: Partition;
  readonly #batches = new Map<number, Uint8Array>();

  constructor(logs: MemoryLogs, topic: string, stored: Partition) {
    this.topic = topic;
    this.hasRows = stored.hasRows;
    this.seals = new TopicSeals(topic);
    this.changes = new Changes(logs.fakes.clock);
    this.#logs = logs;
    this.#stored = stored;
    this.client = {
      ...{ topic, partition: 0, cluster: logs.cluster },
      error: (code: number) => new Error(`error ${code}`),
      describe: async () => ({
        partitions: logs.replicaCounts.map((length) => ({ replicaNodes: Array.from({ length }) })),
      }),
      read: async (from: number) => ({
        records: joined([...this.#batches].flatMap(([at, batch]) => (at >= from ? [batch] : []))),
      }),
    };
  }

  get nextOffset(): number {
    return this.log.length;
  }

  put(fields: NewRecord = {}): LogRecord {
    const { room = 'a', key = null, value = '1', author = 'bob', mark } = fields;
    const offset = this.nextOffset;
    const headers = [...(fields.headers ?? []), textHeader(WRITE_HEADER, `w:${offset}`)];
    if (author !== null) headers.push(textHeader(AUTHOR_HEADER, author));
    if (mark !== undefined) headers.push(textHeader(MARK_HEADER, mark));
    const content = {
      key: recordKeyOf(room, key),
      value: typeof value === 'string' ? utf8Encode(value) : value,
      timestampMs: this.#logs.fakes.clock.wallTimeMs(),
      headers,
    };
    const batch = { records: [content], baseOffset: asOffset(offset), crc32c: crc32cJs };
    this.#batches.set(offset, buildBatch(batch));
    const record = new LogRecord({ ...content, offset }, this);
    this.log.push(record);
    if (!fields.isUnlisted) applyRecord(this.#stored.store, record, this.hasRows);
    for (const listener of this.listeners) if (listener.room === room) listener.onRecord(record);
    this.changes.notify();
    return record;
  }

  /** Takes a record from the log, as compaction or an erasure does. The store still points to it. */
  lose(offset: number): void {
    this.#batches.delete(offset);
  }

  /** The records from an offset on, each as `ROOM KEY=VALUE` or `ROOM MARK`. */
  since(offset: number): string[] {
    return this.log
      .slice(offset)
      .map(({ room, key, value, mark }) => `${room} ${mark ?? `${key}=${textOf(value)}`}`);
  }

  async sync(): Promise<void> {}

  async endOffset(): Promise<number> {
    return this.nextOffset;
  }

  async whenSynced<T>(work: () => Promise<T>): Promise<T> {
    return work();
  }

  async despiteDamage<T>(work: () => Promise<T>): Promise<T> {
    return work();
  }

  doubtLeader(): void {}

  async whenErased(): Promise<void> {
    this.#logs.steps.push(`store ${this.topic}`);
  }

  peek<T>(query: (store: RoomStore) => T): T {
    return query(this.#stored.state);
  }

  async ask<T>(query: (store: RoomStore) => T): Promise<T> {
    return this.peek(query);
  }

  async row(room: string, key: string): Promise<LogRecord | undefined> {
    const row = this.#stored.state.rows.get(room, key);
    return row && new LogRecord({ room, row });
  }

  async readAll(offsets: readonly number[]): Promise<LogRecord[]> {
    return offsets.filter((at) => this.#batches.has(at)).map((at) => this.log[at]!);
  }

  async read(room: string, offsets: readonly number[]): Promise<object> {
    const records = (await this.readAll(offsets)).filter((it) => it.room === room);
    return { records, count: offsets.length };
  }

  listen(room: string, { onRecord }: Pick<Listener, 'onRecord'>): () => void {
    const listener = { room, onRecord };
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }
}

export const textOf = (value: Uint8Array | null | undefined): string | null =>
  value ? utf8Decode(value) : null;

interface MemoryLog {
  readonly partition: MemoryPartition;
}

interface ServerWrite {
  readonly room: string;
  readonly key: string | null;
  readonly author: string | null;
  readonly needsPrevious?: boolean;
  decide(row: LogRecord | undefined): unknown;
}

export class MemoryLogs {
  readonly fakes: FakeServices = fakeServices();
  readonly app: App;
  readonly cluster: object;
  /** The requests for erasure that the cluster and the stores have got, as `files TOPIC` and `store TOPIC`. */
  readonly steps: string[] = [];
  /** The lines of the server's logger. */
  readonly logged: object[] = [];
  /** The settings of every topic. */
  readonly config: Record<string, string> = { 'min.compaction.lag.ms': '1000' };
  /** What the brokers can erase. */
  features: string[] = ['author', 'row', 'event'];
  /** The topics for which the cluster refuses a request for erasure. */
  refusing: string[] = [];
  /** Of the partitions of every topic. */
  replicaCounts: number[] = [1];
  /** It is called before the server decides about one of its own writes. */
  beforeWrite: (write: ServerWrite, topic: string) => unknown = () => {};
  readonly #partitions = new Map<string, MemoryPartition>();

  /** The state topic is called `state`. `otherTopics` are topics of rows that only another version of the app has. */
  static async open(app: App, otherTopics: readonly string[] = []): Promise<MemoryLogs> {
    const logs = new MemoryLogs(app);
    for (const topic of ['state', ...app.topics.keys(), ...otherTopics]) {
      const hasRows = (app.topics.get(topic)?.keep ?? 'latest') === 'latest';
      const stored = await new Partition(hasRows).open();
      logs.#partitions.set(topic, new MemoryPartition(logs, topic, stored));
    }
    return logs;
  }

  private constructor(app: App) {
    const { clock, random } = this.fakes;
    this.app = app;
    this.cluster = {
      nodeIds: [1],
      host: { clock, random, crc32c: crc32cJs },
      retry: {},
      topic: async () => ({ partitions: [] }),
      askAny: async () => ({
        finalizedFeatures: this.features.map((feature) => ({
          name: `odradek.erase.${feature}.version`,
          maxVersionLevel: 1,
        })),
      }),
    };
    const alter = vi.spyOn(Admin.prototype, 'alterConfig').mockImplementation(async (resource) => {
      const { topic } = resource as { topic: string };
      if (this.refusing.includes(topic)) throw new BrokerError(ErrorCode.INVALID_CONFIG, {});
      this.steps.push(`files ${topic}`);
    });
    const describe = vi.spyOn(Admin.prototype, 'describeConfig').mockImplementation(
      async (_, names) =>
        Object.entries(this.config)
          .filter(([name]) => names!.includes(name))
          .map(([name, value]) => ({ name, value })) as never,
    );
    onTestFinished(() => {
      alter.mockRestore();
      describe.mockRestore();
    });
  }

  partition(topic: string): MemoryPartition {
    return this.#partitions.get(topic)!;
  }

  /** The room `elsewhere` belongs to another partition than the only one. */
  services(more: object = {}): Services {
    const logOf = (topic: string): MemoryLog => ({ partition: this.partition(topic) });
    const log = (message: string, fields: object): number =>
      this.logged.push({ message, ...fields });
    const services = {
      ...this.fakes,
      app: this.app,
      cluster: this.cluster,
      logger: { info: log, warn: log, error: log },
      handledTopics: new Set(),
      storeWaits: { unlessDiskHangs: (erased: Promise<unknown>) => erased },
      followedRows: { mayExist: false, copies: [], has: () => false },
      otherTopics: { followAll: async () => [...this.#partitions.keys()].slice(1) },
      logs: {
        state: logOf('state'),
        secret: 'secret',
        of: logOf,
        logAt: ({ topic }: { topic: string }) => logOf(topic),
        all: () => [...this.#partitions.keys()].map((topic) => logOf(topic)),
        partitionsOf: (topic: string) => [logOf(topic)],
        allPartitionsOf: (topic: string) => [{ topic, partition: 0 }],
        partitionCountOf: () => 1,
        whenLeftStoresAreGone: async () => {},
        isInPartition: (room: string) => room !== 'elsewhere',
        hasRows: (topic: string) => this.partition(topic).hasRows,
        changeState: (room: string, key: string, next: (text?: string) => unknown) =>
          this.#change(logOf('state'), room, key, (value) => next(textOf(value) ?? undefined)),
      },
      serverWriter: {
        submit: (to: MemoryLog, _: number, write: ServerWrite) => this.#submit(to, write),
        change: this.#change.bind(this),
        append: async (to: MemoryLog, write: ServerWrite, content: Accepted) =>
          (await this.#submit(to, { ...write, decide: () => content })).offset,
      },
      ...more,
    };
    return services as never;
  }

  async #change(
    log: MemoryLog,
    room: string,
    key: string,
    next: (value: Uint8Array | null | undefined) => unknown,
  ): Promise<void> {
    const decide = (row: LogRecord | undefined): object => {
      const value = next(row?.value);
      return value === undefined ? { offset: -1 } : { value };
    };
    await this.#submit(log, { room, key, author: null, needsPrevious: true, decide });
  }

  async #submit({ partition }: MemoryLog, write: ServerWrite): Promise<{ offset: number }> {
    const { room, key, author } = write;
    await this.beforeWrite(write, partition.topic);
    const row = write.needsPrevious ? await partition.row(room, key!) : undefined;
    const decision = (await write.decide(row)) as Accepted | { offset: number };
    return 'offset' in decision ? decision : partition.put({ room, key, author, ...decision });
  }
}
