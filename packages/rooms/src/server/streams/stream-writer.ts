/**
 * Appends the changes of one stream. Those that wait are decided together, each by what the earlier ones leave, and
 * become one write with one outcome. The appender appends it only if no other server has written meanwhile.
 */
import { withVersion } from '@odradek/client/versions';
import type { TimerHandle } from '@odradek/ports';
import {
  AUTHOR_HEADER,
  PRODUCER_HEADER,
  STREAM_HEADER,
  WRITE_HEADER,
  recordKeyOf,
} from '../../records/keys.ts';
import { markHeader, textHeader, type LogRecord, type StreamProducer } from '../log/log-record.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import {
  Write,
  type NewRecord,
  type Outcome,
  type Prepared,
  type Writer,
} from '../log/writes/write.ts';
import { StreamError } from './api.ts';
import { writes, type Change, type Step } from './changes.ts';
import { positionOf, type StreamPosition } from './position.ts';
import { depthOf, type Note, type StreamState } from './stream-state.ts';

const GROUP_BYTES_MAX = 256 * 1024;
const TIMEOUT_MS = 30_000;
const NO_RECORD: Outcome = { offset: -1 };

/** As in `FollowedStream`. */
interface Stream {
  readonly room: string;
  readonly state: StreamState;
  readonly failure: Error | undefined;
  lastRecord(key: string): Promise<LogRecord | undefined>;
}

export interface Done {
  readonly step: Step;
  /** Behind the step's last message. Without messages, the stream's. */
  readonly tail: StreamPosition;
}

interface Waiting {
  change: Change;
  resolve(done: Done): void;
  reject(error: unknown): void;
}

/** By the index of the change. `last` counts the records in front of its last message. */
type Plan = ({ readonly step: Step; readonly last: number } | { readonly error: unknown })[];

/** The changes that become one write. */
class Group extends Write {
  timer!: TimerHandle;
  /** Chosen at the first decision. */
  members?: readonly Waiting[];
  /** The last decision. An earlier one cannot land, because the record that has made it void took its sequence number. */
  plan?: Plan;
  timestampMs = 0;
  readonly #owner: StreamWriter;

  constructor(owner: StreamWriter, writer: Writer, sequence: number, room: string, key: '' | null) {
    super(writer, sequence, room, key, null);
    this.#owner = owner;
  }

  decide(): Promise<Prepared | Outcome> {
    return this.#owner.decide(this);
  }

  onOutcome(outcome: Outcome): void {
    // The follower is in the middle of the batch.
    void Promise.resolve().then(() => this.#owner.answer(this, outcome));
  }
}

export class StreamWriter {
  readonly #stream: Stream;
  readonly #log: RoomLog;
  readonly #writer: Writer;
  readonly #nextSequence: () => number;
  #waiting: Waiting[] = [];
  #group: Group | undefined;

  constructor(stream: Stream, log: RoomLog, writer: Writer, nextSequence: () => number) {
    this.#stream = stream;
    this.#log = log;
    this.#writer = writer;
    this.#nextSequence = nextSequence;
  }

  /** Also a refusal holds for the latest state of the stream, on any server. */
  change(change: Change): Promise<Done> {
    return new Promise((resolve, reject) => {
      if (this.#stream.failure !== undefined) return reject(this.#stream.failure);
      this.#waiting.push({ change, resolve, reject });
      if (this.#group === undefined) this.#submit();
    });
  }

  onApplied(record: LogRecord): void {
    const group = this.#group;
    if (group === undefined) return;
    if (record.writer === this.#writer.key && record.sequence === group.sequence)
      group.timestampMs = record.timestampMs;
    else if (record.stream || record.producer || record.mark === 'deleted') {
      // A Kafka program's record takes no sequence number, so the batch that is on its way may still land.
      if (record.writer === undefined) this.giveUp(unknownOutcome());
      else group.decideAgain();
    }
  }

  giveUp(error: Error): void {
    const group = this.#group;
    if (group === undefined) return;
    this.#finish(group);
    group.cancel();
    for (const { reject } of [...(group.members ?? []), ...this.#waiting.splice(0)]) reject(error);
  }

  #finish({ timer }: Group): void {
    this.#log.partition.client.cluster.host.clock.clearTimeout(timer);
    this.#group = undefined;
  }

  #submit(): void {
    const { clock } = this.#log.partition.client.cluster.host;
    const key = this.#waiting[0]!.change.sharedBytes === undefined ? '' : null;
    const group = new Group(this, this.#writer, this.#nextSequence(), this.#stream.room, key);
    group.timer = clock.setTimeout(() => this.giveUp(unknownOutcome()), TIMEOUT_MS);
    this.#group = group;
    this.#log.appender.submit(group);
  }

  #takeMembers(): Waiting[] {
    let [count, bytes] = [0, 0];
    for (const { change } of this.#waiting) {
      bytes += change.sharedBytes ?? Infinity;
      if (bytes > GROUP_BYTES_MAX) break;
      count++;
    }
    return this.#waiting.splice(0, Math.max(1, count));
  }

  async decide(group: Group): Promise<Prepared | Outcome> {
    if (group !== this.#group) return NO_RECORD;
    group.members ??= this.#takeMembers();
    let records = await this.#plan(group);
    if (records.length === 0) {
      // No append proves that this was the latest state.
      await this.#log.partition.sync();
      records = await this.#plan(group);
    }
    return records.length === 0 ? NO_RECORD : { records };
  }

  async #plan(group: Group): Promise<NewRecord[]> {
    const changes = group.members!.map(({ change }) => change);
    const producers = await this.#lastRequests(changes);
    const { room } = this.#stream;
    const key = recordKeyOf(room, null);
    const write = textHeader(WRITE_HEADER, `${this.#writer.id}:${group.sequence}`);
    const records: { key: Uint8Array; value: Uint8Array | null; headers: (typeof write)[] }[] = [];
    let { state } = this.#stream;
    let note: Step['note'];
    group.plan = changes.map(({ author, version = 1, producerKey = '', decide }) => {
      let step: Step;
      try {
        step = decide(state, producers.get(producerKey));
      } catch (error) {
        return { error };
      }
      const { messages = [], mark, producer } = step;
      const origin = author === null ? [write] : [textHeader(AUTHOR_HEADER, author), write];
      for (const value of messages)
        records.push({ key, value, headers: withVersion(origin, version) });
      const last = records.length - 1;
      if (mark !== undefined)
        records.push({
          key: recordKeyOf(room, ''),
          value: null,
          headers: [markHeader(mark), ...origin],
        });
      if (!writes(step)) return { step, last };
      if (producer !== undefined) {
        const { epoch, sequence, id } = producer;
        records.at(-1)!.headers.push(textHeader(PRODUCER_HEADER, `${epoch}:${sequence}:${id}`));
        producers.set(producerKey, producer);
      }
      note = step.note;
      // Only a plain append has others behind it, and its note has no 'here'.
      if (note !== undefined) state = { ...state, note: note as Note };
      return { step, last };
    });
    if (note !== undefined)
      records.at(-1)!.headers.push(textHeader(STREAM_HEADER, JSON.stringify(note)));
    return records;
  }

  async #lastRequests(
    changes: readonly Change[],
  ): Promise<Map<string, StreamProducer | undefined>> {
    const keys = new Set(changes.flatMap(({ producerKey }) => producerKey ?? []));
    const found = Array.from(
      keys,
      async (key) => [key, (await this.#stream.lastRecord(key))?.producer] as const,
    );
    return new Map(await Promise.all(found));
  }

  answer(group: Group, outcome: Outcome): void {
    if (group !== this.#group) return;
    const members = group.members!;
    const { state } = this.#stream;
    this.#finish(group);
    if ('offset' in outcome)
      for (const [index, planned] of group.plan!.entries()) {
        const { resolve, reject } = members[index]!;
        if ('error' in planned) reject(planned.error);
        else {
          const { step, last } = planned;
          const own = { offset: outcome.offset + last, timestampMs: group.timestampMs };
          const tail = step.messages?.length ? positionOf(depthOf(step.note), own) : state.tail;
          resolve({ step, tail });
        }
      }
    else if (members.length === 1)
      members[0]!.reject(
        new StreamError('TooLarge', 'the messages do not fit into one batch of the topic'),
      );
    else {
      // Each may fit by itself.
      for (const member of members) member.change = { ...member.change, sharedBytes: undefined };
      this.#waiting = [...members, ...this.#waiting];
    }
    if (this.#waiting.length > 0) this.#submit();
  }
}

const unknownOutcome = (): StreamError =>
  new StreamError(
    'Unavailable',
    'the cluster has not confirmed the write: it may be in the stream or not',
  );
