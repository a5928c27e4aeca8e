/** What one transaction stores: the actors that have changed, and all that their steps have sent. */
import { messageOf, withPlainMessages } from '@odradek/ports/errors';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { REMOVED_HEADER } from '@odradek/rooms/records';
import { EventSetAside, type ActorError } from '../errors.ts';
import { RECORD_BYTES_MAX } from '../records/events.ts';
import type { Failure, Reply, SetAside } from '../records/stored-actor.ts';
import type { LiveActor } from '../step/live-actor.ts';
import type { Resident } from '../step/resident.ts';
import type { KindContext } from './context.ts';
import type { Arrival } from './inbox.ts';
import { sizeOf, type Outgoing } from './targets.ts';

const FAILURE_CHARACTERS_MAX = 2000;

/** A broker has refused what a step wrote to this topic, and would do so again. */
export interface Refusal {
  readonly topic: string;
  readonly error: Error;
  /** As `Turn.lastStep`. The next term may begin with another step. */
  readonly step: string | undefined;
}

/** Describes a step for the actor's list of recent events, and for the topic of failures. */
export interface Occasion {
  readonly cause: SetAside['cause'];
  readonly type: string;
  readonly arrival?: Arrival;
  /** Of an event that has waited, and is not read again. */
  readonly offset?: number;
  readonly sender?: string | undefined;
}

export class Turn {
  /** All actors that the turn has used. */
  readonly used: Set<Resident> = new Set();
  readonly changed: Set<Resident> = new Set();
  readonly outgoing: Outgoing[] = [];
  /** To report when they are stored. */
  readonly reports: ActorError[] = [];
  setAsideCount = 0;
  readonly nowMs: number;
  readonly refusal: Refusal | undefined;
  revision: number;
  steps = 0;
  bytes = 0;
  /** Names the last step that has sent anything. */
  lastStep: string | undefined;
  readonly #context: KindContext;
  readonly #partition: number;

  constructor(
    context: KindContext,
    partition: number,
    { revision, nowMs, refusal }: { revision: number; nowMs: number; refusal: Refusal | undefined },
  ) {
    this.#context = context;
    this.#partition = partition;
    this.revision = revision;
    this.nowMs = nowMs;
    this.refusal = refusal;
  }

  /** Notes a step, whether it has succeeded or not. */
  finish(
    actor: Resident,
    { type, arrival, sender, offset = arrival?.record.offset }: Occasion,
    error?: Failure,
  ): void {
    actor.offset = Math.max(actor.offset, offset ?? -1);
    actor.note({ type, atMs: this.nowMs, offset, sender, isSetAside: error && true });
    this.change(actor);
    if (arrival !== undefined) this.reply(actor, arrival, error && { error });
  }

  /** As `Resident.amend`. */
  amend(actor: Resident, change: (live: LiveActor) => boolean): void {
    if (actor.amend(change)) this.change(actor);
  }

  change(actor: Resident): void {
    actor.revision = ++this.revision;
    this.changed.add(actor);
    this.steps += 1;
    this.bytes += actor.sizeBytes;
  }

  /** Without it, a page would take its old events for ones that still wait for the first step. */
  noteRemoval({ id }: Resident, offset: number): void {
    const { kind, topics } = this.#context;
    const record = {
      key: utf8Encode(`${kind.name}/${id}`),
      value: utf8Encode(JSON.stringify({ type: REMOVED_HEADER })),
      partition: this.#partition,
      headers: [{ key: REMOVED_HEADER, value: utf8Encode(String(offset)) }],
    };
    this.send({ topic: topics.events, record });
  }

  reply(actor: Resident, { ask }: Arrival, more?: Pick<Reply, 'error' | 'existed'>): void {
    if (ask === undefined) return;
    const fields = more === undefined ? '' : `${JSON.stringify(more).slice(1, -1)},`;
    const reply = `{"revision":${this.revision},${fields}"actor":${actor.reply ?? null}}`;
    const record = { key: ask, value: utf8Encode(reply), partition: this.#partition };
    this.send({ topic: this.#context.topics.replies, record });
  }

  writeFailure(key: Uint8Array | null, occasion: Occasion, cause: unknown): Failure {
    const { arrival, sender, type, offset = arrival?.record.offset } = occasion;
    const text = (value: unknown): string => String(value).slice(0, FAILURE_CHARACTERS_MAX);
    const { name = 'Error', stack } = cause instanceof Error ? cause : {};
    const error = {
      name: text(name),
      message: text(messageOf(cause)),
      stack: stack && text(withPlainMessages(stack, cause)),
    };
    const event = offset === undefined ? JSON.stringify({ type }) : arrival && textOf(arrival);
    const partition = this.#partition;
    const value: SetAside = { cause: occasion.cause, event, partition, offset, sender, error };
    const room = key?.subarray(0, 255) ?? null;
    const record = { key: room, value: utf8Encode(JSON.stringify(value)), partition: 0 };
    this.send({ topic: this.#context.topics.failures, record });
    const subject = `the ${occasion.cause} ${JSON.stringify(type)} of ${room && utf8Decode(room)}`;
    this.setAsideCount++;
    this.reports.push(new EventSetAside(`${subject} was set aside: ${error.message}`, { cause }));
    return error;
  }

  send(outgoing: Outgoing): void {
    this.outgoing.push(outgoing);
    this.bytes += sizeOf(outgoing.record);
  }
}

/** Within a JSON string, a byte can take six. */
const textOf = ({ record: { value } }: Arrival): string | undefined =>
  value === null || 6 * value.length > RECORD_BYTES_MAX ? undefined : utf8Decode(value);
