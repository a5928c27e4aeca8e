/** Finds the partitions for what steps send. A missing topic has to fail one step, and not a whole transaction. */
import { BrokerError, partitionOfKey, type Cluster, type ProducerRecord } from '@odradek/client';
import { pause } from '@odradek/client/internals';
import { describeExcess } from '@odradek/ports/errors';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { partitionOfRoom, problemOfKey, problemOfRoom, recordKeyOf } from '@odradek/rooms/records';
import { ActorError } from '../errors.ts';
import { roomOf } from '../records/address.ts';
import { RECORD_BYTES_MAX, RECORD_LIMIT_NAME, headersOf } from '../records/events.ts';
import { topicsOf } from '../records/topics.ts';
import type { Sent } from '../step/live-actor.ts';
import type { Publication } from '../step/outlet.ts';

/** A topic that another broker has just created is known everywhere after this time. */
const PROPAGATION_MS = 500;
const KNOWN_MS = 60_000;
const MISSING_MS = 2000;
const TOPICS_MAX = 10_000;

export interface Outgoing {
  readonly topic: string;
  readonly record: ProducerRecord;
}

/** The cluster has not answered. Unlike other errors of `resolve`, this is no fault of the step. */
export class LookupFailed extends ActorError {}

type Known = { readonly untilMs: number } & (
  | { readonly count: number }
  | { readonly error: BrokerError }
);

export class Targets {
  readonly #cluster: Cluster;
  readonly #versions: ReadonlyMap<string, number>;
  readonly #known = new Map<string, Known>();

  /** `versions` are those of the host's kinds, for references that do not know theirs. */
  constructor(cluster: Cluster, versions: ReadonlyMap<string, number>) {
    this.#versions = versions;
    this.#cluster = cluster;
  }

  async resolve(outputs: readonly (Sent | Publication)[]): Promise<Outgoing[]> {
    const records = await Promise.all(
      outputs.map(async (it) => ('to' in it ? toActor(it, this.#versions) : await it.record)),
    );
    const resolved: Outgoing[] = [];
    for (const [at, output] of outputs.entries()) {
      const topic = 'to' in output ? topicsOf(output.to.kind).events : output.topic;
      const count = await this.#countOf(topic);
      const record = placed(records[at]!, 'to' in output ? undefined : output.room, count);
      if (sizeOf(record) > RECORD_BYTES_MAX)
        throw new ActorError(
          describeExcess(
            `a record for ${topic}`,
            sizeOf(record),
            RECORD_LIMIT_NAME,
            RECORD_BYTES_MAX,
          ),
        );
      resolved.push({ topic, record });
    }
    return resolved;
  }

  async #countOf(topic: string): Promise<number> {
    let known = this.#known.get(topic);
    if (known === undefined || known.untilMs < this.#cluster.host.clock.monotonicMs()) {
      known = await this.#lookUp(topic);
      if ('error' in known) {
        await pause(this.#cluster.host, PROPAGATION_MS);
        known = await this.#lookUp(topic);
      }
      if (this.#known.size >= TOPICS_MAX) this.#known.clear();
      this.#known.set(topic, known);
    }
    if ('error' in known) throw known.error;
    return known.count;
  }

  async #lookUp(topic: string): Promise<Known> {
    const { clock } = this.#cluster.host;
    try {
      const { partitions } = await this.#cluster.topic(topic);
      return { count: partitions.length, untilMs: clock.monotonicMs() + KNOWN_MS };
    } catch (error) {
      if (error instanceof BrokerError && !error.retriable)
        return { error, untilMs: clock.monotonicMs() + MISSING_MS };
      throw new LookupFailed(`the topic ${topic} cannot be looked up`, { cause: error });
    }
  }
}

const toActor = ({ to, text }: Sent, versions: ReadonlyMap<string, number>): ProducerRecord => ({
  key: utf8Encode(roomOf(to)),
  value: utf8Encode(text),
  headers: headersOf(to.version ?? versions.get(to.kind) ?? 1),
});

function placed(record: ProducerRecord, room: string | undefined, count: number): ProducerRecord {
  const { key = null, partition } = record;
  if (room !== undefined) {
    const inRoom = key === null ? null : utf8Decode(key);
    const problem = problemOfRoom(room) ?? (inRoom === null ? undefined : problemOfKey(inRoom));
    if (problem !== undefined) throw new RangeError(problem);
    return { ...record, key: recordKeyOf(room, inRoom), partition: partitionOfRoom(room, count) };
  }
  if (partition === undefined)
    return key === null ? record : { ...record, partition: partitionOfKey(key, count) };
  if (Number.isInteger(partition) && partition >= 0 && partition < count) return record;
  throw new RangeError(`the topic has no partition ${partition}`);
}

export const sizeOf = ({ key, value, headers = [] }: ProducerRecord): number =>
  headers.reduce(
    (sum, header) => sum + header.key.length + (header.value?.length ?? 0),
    (key?.length ?? 0) + (value?.length ?? 0),
  );
