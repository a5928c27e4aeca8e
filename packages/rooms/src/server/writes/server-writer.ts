/** The writes of the server itself and of the app's server code. No rule applies to them. */
import { BufferFull, ClientClosed, OutcomeUnknown, RecordTooLarge } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import { SERVER_WRITER, type LogRecord } from '../log/log-record.ts';
import type { RoomLog } from './appender.ts';
import type { Accepted, Write, Writer } from './write.ts';

const WAITING_MAX = 100_000;
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
const TIMEOUT_MS = 120_000;

export type ServerWrite = Pick<Write, 'room' | 'key' | 'author'>;

export class ServerWriter {
  readonly #clock: Clock;
  readonly #writer: Writer;
  /** Each function gives a write up. */
  readonly #waiting = new Set<(error: Error) => void>();
  /** The last call of `inOrder` for each name. */
  readonly #preparing = new Map<string, Promise<unknown>>();
  readonly #waitingBytesMax: number;
  #waitingBytes = 0;
  #sequence = 0;
  #isClosed = false;

  constructor(serverId: string, clock: Clock, waitingBytesMax: number = WAITING_BYTES_MAX) {
    const id = SERVER_WRITER + serverId;
    this.#writer = { id, key: id, mayBeRepeated: false };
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
  append(log: RoomLog, write: ServerWrite, content: Accepted): Promise<number> {
    // Listeners may get and keep this very value, and the app may reuse its own.
    const copy = { ...content, value: content.value && new Uint8Array(content.value) };
    const decided = { ...write, needsPrevious: false, decide: () => copy };
    return this.#submit(log, decided, content.value?.length ?? 0);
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
    await this.#submit(log, { room, key, author: null, needsPrevious: true, decide }, 0);
  }

  close(): void {
    this.#isClosed = true;
    for (const giveUp of this.#waiting)
      giveUp(new ClientClosed('the room server has closed: the record may be written or not'));
  }

  #submit(
    log: RoomLog,
    write: ServerWrite & Pick<Write, 'needsPrevious' | 'decide'>,
    bytes: number,
  ): Promise<number> {
    if (this.#isClosed) return Promise.reject(new ClientClosed('the room server is closed'));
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
      this.#waiting.add(giveUp);
      this.#waitingBytes += bytes;
      const submitted = log.appender.submit({
        ...write,
        writer: this.#writer,
        sequence: this.#sequence++,
        isRepeated: false,
        onDelay: (_, error) => (cause = error),
        onOutcome(outcome) {
          end();
          if ('offset' in outcome) resolve(outcome.offset);
          else reject(new RecordTooLarge(outcome.reason));
        },
      });
    });
  }
}
