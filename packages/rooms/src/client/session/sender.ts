/** Sends the pending writes of the outbox, and gives it the server's answers. */
import type { Clock } from '@odradek/ports';
import { describeExcess } from '@odradek/ports/errors';
import { utf8Decode } from '@odradek/protocol/utf8';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { WriteOutcome } from '../api.ts';
import { CANCELLED, type StoredWrite } from '../storage/format.ts';
import type { Outbox } from './outbox.ts';
import { SendWindow } from './send-window.ts';
import type { ServerLink } from './server-link.ts';

/**
 * Another session may have taken over and sent a write while this one was frozen. So a write counts as new only if the
 * storage has confirmed this session a moment ago.
 */
const CONFIRMED_MS = 2_000;
/** An older write says its age (server/admission/replaced-rows.ts). */
const LIVE_MS = 1_000;
/**
 * A write that has waited for a connection does not count as new if it may have the key of an event. The server then looks
 * whether a restore has changed that key (server/admission/restore-signs.ts).
 */
const HAS_EVENT_KEY = /00[\da-z]{18}/;

/** Completes an origin that names rows (wire/seen.ts). */
function withLastUndone(origin: StoredWrite['origin'], lastUndone: number): StoredWrite['origin'] {
  if (lastUndone === 0 || typeof origin !== 'string' || !origin.includes('[[')) return origin;
  return JSON.stringify(Object.assign(JSON.parse(origin), { 5: lastUndone }));
}

export class Sender {
  readonly #clock: Clock;
  readonly #outbox: Outbox;
  readonly #server: ServerLink;
  readonly #mustWait: (write: StoredWrite) => boolean;
  /** Writes that were stored during this session, and that it has not sent. */
  readonly #neverSent = new Set<number>();
  readonly #holds = new Map<string, number>();
  #window: SendWindow | undefined;
  #confirmedAt = { wallMs: 0, monotonicMs: 0 };

  constructor(
    clock: Clock,
    outbox: Outbox,
    server: ServerLink,
    mustWait: (write: StoredWrite) => boolean,
  ) {
    this.#mustWait = mustWait;
    this.#clock = clock;
    this.#outbox = outbox;
    this.#server = server;
  }

  get hasUnanswered(): boolean {
    return this.#window?.hasUnanswered ?? false;
  }

  /** The storage still belongs to this session. */
  confirm(): void {
    this.#confirmedAt = {
      wallMs: this.#clock.wallTimeMs(),
      monotonicMs: this.#clock.monotonicMs(),
    };
  }

  start(): void {
    this.#window = new SendWindow(
      this.#server.welcome!.limits,
      (write) => this.#mustWait(write) || this.#holds.has(write.room),
    );
    for (const { sequence, body } of this.#outbox.pending.values())
      if (this.#neverSent.has(sequence) && body && HAS_EVENT_KEY.test(utf8Decode(body)))
        this.#neverSent.delete(sequence);
    this.#enqueue(this.#outbox.pending.values());
  }

  stop(): void {
    this.#window = undefined;
  }

  added(writes: readonly StoredWrite[]): void {
    this.confirm();
    for (const { sequence } of writes) this.#neverSent.add(sequence);
    for (const write of writes) if (write.isCancelled) this.cancelled(write);
    if (this.#window !== undefined) this.#enqueue(writes.filter((it) => !it.isCancelled));
  }

  /** If another session has sent it meanwhile, this one cannot store the outcome any more, and so never tells it. */
  cancelled(write: StoredWrite): void {
    const { sequence } = write;
    if (this.#neverSent.has(sequence)) this.refuse(write, CANCELLED);
    else if (this.#window && this.#server.welcome!.withdraws)
      this.#server.send({ type: 'withdraw', sequence });
  }

  /** For a write that this connection has not sent. */
  refuse(write: StoredWrite, refusal: WriteOutcome): void {
    this.#neverSent.delete(write.sequence);
    this.#outbox.settle(write.sequence, refusal);
    this.#window?.remove(write);
  }

  /** Takes lost writes of one room, which is being verified and so sends nothing. */
  revived(writes: readonly StoredWrite[]): void {
    if (this.#window !== undefined) this.#enqueue(writes);
  }

  /** The room may be able to send again. Without one, any room may. */
  retry(room?: string): void {
    this.#window?.retry(room);
    this.#pump();
  }

  answered(answer: MessageOf<FromServer, 'written' | 'refused'>): void {
    this.#window?.answered(answer.sequence);
    if (answer.type === 'refused' && answer.isUndone)
      this.#outbox.lastUndone = Math.max(this.#outbox.lastUndone, answer.sequence);
    this.#outbox.settle(
      answer.sequence,
      answer.type === 'written'
        ? {
            state: 'sent',
            offset: answer.offset,
            ...('value' in answer && { value: answer.value }),
          }
        : { state: 'refused', errorName: answer.errorName, reason: answer.reason },
      answer.type === 'written' ? answer : {},
    );
    this.#pump();
  }

  /** Keeps back the writes of a room until the returned function is called, once. */
  hold(room: string): () => void {
    this.#holds.set(room, (this.#holds.get(room) ?? 0) + 1);
    return () => {
      const left = this.#holds.get(room)! - 1;
      if (left > 0) return void this.#holds.set(room, left);
      this.#holds.delete(room);
      this.retry(room);
    };
  }

  #enqueue(writes: Iterable<StoredWrite>): void {
    const { recordBytes, unansweredBytes } = this.#server.welcome!.limits;
    const bytesMax = Math.min(recordBytes, unansweredBytes);
    for (const write of writes) {
      const bytes = write.body!.length;
      if (bytes <= bytesMax) this.#window!.add(write);
      else {
        const reason = describeExcess(
          'the record',
          bytes,
          "the server's limits.recordBytes",
          bytesMax,
        );
        this.#neverSent.delete(write.sequence);
        this.#outbox.settle(write.sequence, {
          state: 'refused',
          errorName: 'RecordTooLarge',
          reason,
        });
      }
    }
    this.#pump();
  }

  #pump(): void {
    const { wallMs, monotonicMs } = this.#confirmedAt;
    // On some systems the monotonic clock stops during sleep.
    const ageMs = Math.max(
      this.#clock.wallTimeMs() - wallMs,
      this.#clock.monotonicMs() - monotonicMs,
    );
    for (let write; (write = this.#window?.next());) {
      const { sequence, room, topic, removed, defaults, body, acceptedMs } = write;
      const origin = withLastUndone(write.origin, this.#outbox.lastUndone);
      const isNew = this.#neverSent.delete(sequence) && ageMs <= CONFIRMED_MS;
      const { isCancelled } = this.#outbox.pending.get(sequence) ?? write;
      const flags = isNew ? {} : { isRepeated: true, isCancelled, acceptedMs };
      const sinceMs = this.#clock.wallTimeMs() - write.timestampMs;
      const waitedMs = Math.abs(sinceMs) > LIVE_MS ? sinceMs : undefined;
      this.#server.send(
        { type: 'write', sequence, room, topic, removed, defaults, origin, waitedMs, ...flags },
        body,
      );
    }
  }
}
