/** The writes of the server itself and of the app's server code. No rule applies to them. */
import { BufferFull, ClientClosed, OutcomeUnknown, RecordTooLarge } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { RoomError } from '../../../client/errors.ts';
import { problemOfKey } from '../../../records/keys.ts';
import { CALLER_WRITER, SERVER_WRITER, keyedWriterOf, type LogRecord } from '../log-record.ts';
import { NotOwner } from '../not-owner.ts';
import type { RoomLog } from './appender.ts';
import type { Pending } from './pending.ts';
import { LateInLine, type Accepted, type Refused, type Write, type Writer } from './write.ts';

const WAITING_MAX = 100_000;
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
const TIMEOUT_MS = 120_000;
const APP_FAILED: Refused = {
  errorName: 'RuleFailed',
  reason:
    'a mutation or a schema is too slow, or has met an outage: nothing is written, so try again',
};

export interface ServerWrite extends Pick<Write, 'room' | 'key' | 'author'> {
  /** Of all writes with this key to the room and topic, on any server, only the first takes effect. */
  readonly idempotencyKey?: string | undefined;
}

type Identity = Pick<Write, 'writer' | 'sequence'>;

export interface DecidedWrite
  extends ServerWrite, Pick<Write, 'needsPrevious' | 'scope' | 'dependsOn'> {
  /** For a bridge, which numbers its writes itself. */
  readonly as?: Identity;
  decide(
    previous: LogRecord | undefined,
    own: Identity & { hasEnded(): boolean },
  ): ReturnType<Write['decide']>;
}

/** Names a write that several servers may get. */
export interface Ticket {
  readonly writer: string;
  readonly sequence: number;
}

export interface Written {
  readonly offset: number;
  /** What a mutation has returned. */
  readonly value?: unknown;
}

/** The server's code has one lane in a room, whomever it serves. So a write may wait for the app's code only alone. */
const blocksOthers = ({ partition }: RoomLog, { lane, write }: Pending, error: unknown): boolean =>
  lane.writes.at(-1)!.write !== write &&
  write.scope !== 'outside' &&
  partition.isCurrent &&
  !((error as Error).cause instanceof LateInLine);

export class ServerWriter {
  readonly #clock: Clock;
  readonly #writer: Writer;
  readonly #serverId: string;
  /** Each function gives a write up. */
  readonly #waiting = new Map<(error: Error) => void, RoomLog>();
  /** The last call of `inOrder` for each name. */
  readonly #preparing = new Map<string, Promise<unknown>>();
  /** The unanswered writes with an idempotency key or a ticket. */
  readonly #keyed = new Map<string, Promise<Written>>();
  readonly #waitingBytesMax: number;
  #waitingBytes = 0;
  #sequence = 0;
  #isClosed = false;

  constructor(serverId: string, clock: Clock, waitingBytesMax: number = WAITING_BYTES_MAX) {
    const id = SERVER_WRITER + serverId;
    this.#writer = { id, key: id, mayBeRepeated: false };
    this.#serverId = serverId;
    this.#clock = clock;
    this.#waitingBytesMax = waitingBytesMax;
  }

  /** Settles as `prepared` does, but after the earlier calls with the same name. */
  inOrder<T>(name: string, prepared: T | Promise<T>): Promise<T> {
    const turn = Promise.allSettled([this.#preparing.get(name), prepared]).then(() => prepared);
    const forget = (): boolean =>
      this.#preparing.get(name) === turn && this.#preparing.delete(name);
    this.#preparing.set(name, turn);
    turn.then(forget, forget);
    return turn;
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
    for (const giveUp of this.#waiting.keys())
      giveUp(new ClientClosed('the room server has closed: the record may be written or not'));
  }

  /** Gives up the writes to a partition that the server is about to leave. */
  leave(left: RoomLog): void {
    const cause = new NotOwner('the room');
    for (const [giveUp, log] of this.#waiting)
      if (log === left)
        giveUp(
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
    { writer, sequence }: Identity,
    isRepeated: boolean,
  ): Promise<Written> {
    if (this.#isClosed) return Promise.reject(new ClientClosed('the room server is closed'));
    if (log.partition.changes.isClosed) return Promise.reject(new NotOwner('the room'));
    if (this.#waiting.size >= WAITING_MAX || this.#waitingBytes > this.#waitingBytesMax)
      return Promise.reject(new BufferFull('too many records wait for the cluster: await publish'));
    return new Promise((resolve, reject) => {
      let cause: unknown;
      const end = (): void => {
        this.#clock.clearTimeout(timer);
        this.#waiting.delete(giveUp);
        this.#waitingBytes -= bytes;
      };
      const giveUp = (error: Error): void => {
        end();
        submitted.cancel();
        reject(error);
      };
      const timer = this.#clock.setTimeout(
        () =>
          giveUp(
            new OutcomeUnknown(`the cluster has not confirmed the record within ${TIMEOUT_MS} ms`, {
              cause,
            }),
          ),
        TIMEOUT_MS,
      );
      this.#waiting.set(giveUp, log);
      this.#waitingBytes += bytes;
      const own = { writer, sequence, hasEnded: () => !this.#waiting.has(giveUp) };
      const submission: Write = {
        // A spread would be a fifth of the cost of a small write.
        room: write.room,
        key: write.key,
        author: write.author,
        needsPrevious: write.needsPrevious,
        scope: write.scope,
        dependsOn: write.dependsOn,
        writer,
        sequence,
        isRepeated,
        // A frozen owner may get the first attempt after the second has landed.
        needsOwnId: writer.id.startsWith(CALLER_WRITER),
        decide: (previous) => write.decide(previous, own),
        onDelay(errorName, error) {
          cause = error;
          // This server will not become newer, and its later writes would wait behind this one.
          if (errorName === 'ServerOutdated')
            giveUp(new RoomError({ errorName, reason: messageOf(error) }, write.room));
          else if (errorName === 'RuleFailed' && blocksOthers(log, submitted as Pending, error)) {
            submission.refusal = APP_FAILED;
            submitted.decideAgain();
          }
        },
        onOutcome(outcome) {
          end();
          if ('offset' in outcome) resolve(outcome);
          else if (outcome.errorName === 'RecordTooLarge')
            reject(new RecordTooLarge(outcome.reason));
          else reject(new RoomError(outcome, write.room));
        },
      };
      const submitted = log.appender.submit(submission);
    });
  }
}
