/** Reads and commands the actors of one kind. Stored values keep their tags. */
import type { Bus, ConsumerRecord, ProducerRecord } from '@odradek/client';
import { readTopic } from '@odradek/client';
import { AbortSource } from '@odradek/client/internals';
import type { AbortSignalLike } from '@odradek/ports';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import {
  ACTOR_VERSION_HEADER,
  AUTHOR_HEADER,
  SEPARATOR,
  partitionOfRoom,
} from '@odradek/rooms/records';
import { ActorError } from '../errors.ts';
import { readRecords } from '../host/read-records.ts';
import { checkId, checkKind, roomOf } from '../records/address.ts';
import type { Chart } from '../records/chart.ts';
import { ASK_HEADER, COMMANDS, KEY_HEADER } from '../records/events.ts';
import { STATE_KEY, type Reply, type SetAside, type StoredActor } from '../records/stored-actor.ts';
import { topicsOf, type ActorTopics } from '../records/topics.ts';
import { backwards, extentOf, readCommitted } from './committed.ts';

const READ_WAIT_MS = 2000;
const COMMAND_WAIT_MS = 5000;
const KEPT_HEADERS = [AUTHOR_HEADER, ACTOR_VERSION_HEADER, KEY_HEADER];

export interface FailedStep extends SetAside {
  /** Undefined if the event's key names no actor. */
  readonly id: string | undefined;
  readonly atMs: number;
  /** In the topic of failures. */
  readonly position: number;
}

export interface Failures {
  /** The latest first. */
  readonly steps: readonly FailedStep[];
  /** The `before` of the next page. */
  readonly older: number | undefined;
}

type Content = Pick<ProducerRecord, 'value' | 'headers'>;

const keyOf = ({ key }: Pick<ConsumerRecord, 'key'>): string => (key ? utf8Decode(key) : '');
const jsonOf = <T>({ value }: Pick<ConsumerRecord, 'value'>): T | null =>
  value && (JSON.parse(utf8Decode(value)) as T);

export class KindOperator {
  readonly kind: string;
  readonly topics: ActorTopics;
  readonly #bus: Pick<Bus, 'cluster' | 'producer'>;

  constructor(bus: Pick<Bus, 'cluster' | 'producer'>, kind: string) {
    checkKind(kind);
    this.#bus = bus;
    this.kind = kind;
    this.topics = topicsOf(kind);
  }

  /** One for each version, the latest first. */
  async charts(): Promise<Chart[]> {
    const charts = new Map<string, Chart | null>();
    const whole = { from: { at: 'earliest' }, until: { at: 'latest' } } as const;
    for await (const records of readTopic(this.#bus.cluster, {
      topic: this.topics.chart,
      ...whole,
    }))
      for (const record of records) charts.set(keyOf(record), jsonOf<Chart>(record));
    return [...charts.values()].filter((it) => it !== null).sort((a, b) => b.version - a.version);
  }

  /**
   * Reports the actor's record and each change of it, until it rejects. Null means that there is no such actor.
   *
   * @param onSearch - gets the progress from 0 to 1, if no host answers and the partition has to be searched
   */
  async watch(
    id: string,
    signal: AbortSignalLike,
    onRecord: (actor: StoredActor | null) => void,
    onSearch: (progress: number) => void,
  ): Promise<void> {
    const { cluster } = this.#bus;
    const { room, partition } = await this.#locate(id);
    const isOurs = (it: ConsumerRecord): boolean => keyOf(it) === room + SEPARATOR + STATE_KEY;
    const whole = await extentOf(cluster, this.topics.state, partition);
    let found: StoredActor | null | undefined;
    for (const piece of backwards(whole)) {
      for await (const records of readCommitted(cluster, this.topics.state, [piece], signal)) {
        const record = records.findLast(isOurs);
        if (record !== undefined) found = jsonOf<StoredActor>(record);
      }
      // Without a host, or without the right to write events, the search goes on.
      if (found === undefined && piece.until === whole.until && whole.until - whole.next > 1000)
        found = (await this.#command(id, 'read', READ_WAIT_MS).catch(() => undefined))?.actor;
      if (found !== undefined) break;
      onSearch((whole.until - piece.until) / (whole.until - whole.next));
    }
    onRecord(found ?? null);
    const rest = { partition, next: whole.until, until: Infinity };
    for await (const records of readCommitted(cluster, this.topics.state, [rest], signal)) {
      const record = records.findLast(isOurs);
      if (record !== undefined) onRecord(jsonOf<StoredActor>(record));
    }
  }

  /** Changes whenever a step is set aside. */
  async failuresEnd(): Promise<number> {
    return (await extentOf(this.#bus.cluster, this.topics.failures, 0)).until;
  }

  async failures(count: number, before = Infinity): Promise<Failures> {
    const { cluster } = this.#bus;
    const whole = await extentOf(cluster, this.topics.failures, 0);
    let steps: FailedStep[] = [];
    for (const piece of backwards({ ...whole, until: Math.min(whole.until, before) })) {
      let last: ConsumerRecord[] = [];
      for await (const records of readCommitted(cluster, this.topics.failures, [piece], undefined))
        last = [...last, ...records].slice(-count - 1);
      steps = [...steps, ...last.reverse().map((it) => this.#failedStep(it))];
      if (steps.length > count)
        return { steps: steps.slice(0, count), older: steps[count - 1]!.position };
    }
    return { steps, older: undefined };
  }

  /** Resolves with undefined if no host has answered. The command waits for one then. */
  command(id: string, name: 'retry' | 'remove'): Promise<Reply | undefined> {
    return this.#command(id, name, COMMAND_WAIT_MS);
  }

  /**
   * Copies the original record. Only its header tells a user's event, which cannot be a command or have tags, from a
   * server's. Resolves as `command` does.
   */
  async sendAgain({ id, partition, offset, event }: FailedStep): Promise<Reply | undefined> {
    const { cluster } = this.#bus;
    const topic = this.topics.events;
    const { next, until } = await extentOf(cluster, topic, partition);
    let content: Content | undefined;
    if (id !== undefined && offset !== undefined && offset >= next && offset < until)
      await readRecords(cluster, { topic, partition }, [offset], (record) => {
        const { value, headers } = record;
        const isSame = event === undefined || (value !== null && utf8Decode(value) === event);
        if (isSame && this.#idOf(record) === id)
          content = { value, headers: headers.filter(({ key }) => KEPT_HEADERS.includes(key)) };
      });
    if (content === undefined) throw new ActorError(`${topic} no longer has this event`);
    return this.#ask(id!, content, COMMAND_WAIT_MS);
  }

  #failedStep(record: ConsumerRecord): FailedStep {
    const place = { id: this.#idOf(record), atMs: record.timestampMs, position: record.offset };
    return { ...jsonOf<SetAside>(record)!, ...place };
  }

  #idOf(record: Pick<ConsumerRecord, 'key'>): string | undefined {
    const [room = ''] = keyOf(record).split(SEPARATOR, 1);
    return (room.startsWith(`${this.kind}/`) && room.slice(this.kind.length + 1)) || undefined;
  }

  async #locate(id: string): Promise<{ room: string; partition: number }> {
    checkId(this.kind, id);
    const room = roomOf({ kind: this.kind, id });
    const { partitions } = await this.#bus.cluster.topic(this.topics.state);
    return { room, partition: partitionOfRoom(room, partitions.length) };
  }

  #command(id: string, name: keyof typeof COMMANDS, waitMs: number): Promise<Reply | undefined> {
    return this.#ask(id, { value: utf8Encode(JSON.stringify({ type: COMMANDS[name] })) }, waitMs);
  }

  async #ask(
    id: string,
    { value, headers = [] }: Content,
    waitMs: number,
  ): Promise<Reply | undefined> {
    const { cluster, producer } = this.#bus;
    const { clock, random } = cluster.host;
    const { room, partition } = await this.#locate(id);
    const { until: next } = await extentOf(cluster, this.topics.replies, partition);
    const key = [0, 1, 2].map(() => random.uint32().toString(36)).join('-');
    const asking = [...headers, { key: ASK_HEADER, value: utf8Encode(key) }];
    const record = { key: utf8Encode(room), value, partition, headers: asking };
    await producer.send(this.topics.events, record);
    const late = new AbortSource();
    const timer = clock.setTimeout(() => late.abort(undefined), waitMs);
    const rest = { partition, next, until: Infinity };
    try {
      for await (const records of readCommitted(cluster, this.topics.replies, [rest], late))
        for (const reply of records) if (keyOf(reply) === key) return jsonOf<Reply>(reply)!;
    } catch (error) {
      if (!late.aborted) throw error;
    } finally {
      clock.clearTimeout(timer);
    }
    return undefined;
  }
}
