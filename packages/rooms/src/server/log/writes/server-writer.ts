/** The writes of the server itself and of the app's server code. No rule applies to them. */
import { BufferFull, ClientClosed, OutcomeUnknown } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import { problemOfKey } from '../../../records/keys.ts';
import { CALLER_WRITER, SERVER_WRITER, keyedWriterOf, type LogRecord } from '../log-record.ts';
import { NotOwner } from '../not-owner.ts';
import type { RoomLog } from './appender.ts';
import {
  ServerSubmission,
  type DecidedWrite,
  type Identity,
  type ServerWrite,
  type Written,
} from './server-submission.ts';
import { ServerLedger } from './server-ledger.ts';
import type { Accepted, Write, Writer } from './write.ts';

export type { DecidedWrite, ServerWrite, Written };

/** Names a write that several servers may get. */
export interface Ticket {
  readonly writer: string;
  readonly sequence: number;
}

export class ServerWriter {
  readonly #writer: Writer;
  readonly #serverId: string;
  readonly #unanswered: ServerLedger;
  /** The unanswered writes with an idempotency key or a ticket. */
  readonly #keyed = new Map<string, Promise<Written>>();
  #sequence = 0;
  #isClosed = false;

  constructor(serverId: string, clock: Clock, waitingBytesMax?: number) {
    const id = SERVER_WRITER + serverId;
    this.#writer = { id, key: id, mayBeRepeated: false };
    this.#serverId = serverId;
    this.#unanswered = new ServerLedger(clock, waitingBytesMax);
  }

  /** Resolves with the offset. */
  async append(log: RoomLog, write: ServerWrite, content: Accepted): Promise<number> {
    // Listeners may get and keep this very value, and the app may reuse its own.
    const copy = { ...content, value: content.value && new Uint8Array(content.value) };
    const decided = { ...write, needsPrevious: false, decide: () => copy };
    return (await this.submit(log, content.value?.length ?? 0, decided)).offset;
  }

  /** Replaces a row by what `next` makes of its latest value. Null deletes the row, and undefined leaves it. */
  async change(
    log: RoomLog,
    room: string,
    key: string,
    next: (
      value: Uint8Array | undefined,
      row: LogRecord | undefined,
    ) => Uint8Array | null | undefined,
  ): Promise<void> {
    const decide: Write['decide'] = (previous) => {
      const value = next(previous?.value ?? undefined, previous);
      return value === undefined ? { offset: -1 } : { value, headers: [] };
    };
    await this.submit(log, 0, { room, key, author: null, needsPrevious: true, decide });
  }

  close(): void {
    this.#isClosed = true;
    for (const write of this.#unanswered.values())
      write.giveUp(
        new ClientClosed('the room server has closed: the record may be written or not'),
      );
  }

  /** Gives up the writes to a partition that the server is about to leave. */
  leave(left: RoomLog): void {
    const cause = new NotOwner('the room');
    for (const write of this.#unanswered.values())
      if (write.log === left)
        write.giveUp(
          new OutcomeUnknown('the room has moved: the record may be written or not', { cause }),
        );
  }

  /** Rejects with a `RoomError` if `decide` refuses. With an idempotency key, the first outcome stays. */
  submit(log: RoomLog, bytes: number, write: DecidedWrite): Promise<Written> {
    const { idempotencyKey: key } = write;
    if (key === undefined) return this.#submit(log, bytes, write, write.as ?? this.#next(), false);
    const problem = problemOfKey(typeof key === 'string' ? key : '');
    if (problem !== undefined)
      return Promise.reject(new RangeError(`\`idempotencyKey\`: ${problem}`));
    const id = keyedWriterOf(key);
    const as = { writer: { id, key: id, mayBeRepeated: false }, sequence: 0 };
    return this.#submitNamed(log, bytes, write, as, true);
  }

  nextTicket(): Ticket {
    return { writer: CALLER_WRITER + this.#serverId, sequence: this.#sequence++ };
  }

  /** As `submit`. The tickets of a writer must come in their order, within a room and topic. */
  async submitOnce(
    log: RoomLog,
    bytes: number,
    write: DecidedWrite,
    { writer: id, sequence }: Ticket,
    isRepeated: boolean,
  ): Promise<Written> {
    const as = { writer: { id, key: id, mayBeRepeated: false }, sequence };
    try {
      return await (write.idempotencyKey === undefined
        ? this.#submitNamed(log, bytes, write, as, isRepeated)
        : this.submit(log, bytes, write));
    } catch (cause) {
      if (!isRepeated || !(cause instanceof BufferFull)) throw cause;
      throw new OutcomeUnknown('the new owner of the room is too busy to repeat the write', {
        cause,
      });
    }
  }

  #submitNamed(
    log: RoomLog,
    bytes: number,
    write: DecidedWrite,
    as: Identity,
    isRepeated: boolean,
  ): Promise<Written> {
    const name = `${log.partition.client.topic}|${write.room}|${as.writer.id}|${as.sequence}`;
    // Both would be decided before either is in the log.
    const running = this.#keyed.get(name);
    if (running !== undefined) return running;
    const written = this.#submit(log, bytes, write, as, isRepeated).finally(() =>
      this.#keyed.delete(name),
    );
    this.#keyed.set(name, written);
    return written;
  }

  #next(): Identity {
    return { writer: this.#writer, sequence: this.#sequence++ };
  }

  #submit(
    log: RoomLog,
    bytes: number,
    write: DecidedWrite,
    as: Identity,
    isRepeated: boolean,
  ): Promise<Written> {
    if (this.#isClosed) return Promise.reject(new ClientClosed('the room server is closed'));
    if (log.partition.changes.isClosed) return Promise.reject(new NotOwner('the room'));
    if (!this.#unanswered.hasRoomFor(log))
      return Promise.reject(new BufferFull('too many records wait for the cluster: await publish'));
    const submission = new ServerSubmission(this.#unanswered, log, bytes, write, as);
    submission.isRepeated = isRepeated;
    this.#unanswered.push(submission);
    log.appender.submit(submission);
    return submission.written;
  }
}
