/** One write of the server itself or of the app's server code, from its submission until its promise is settled. */
import { RecordTooLarge } from '@odradek/client';
import { messageOf } from '@odradek/ports/errors';
import { RoomError } from '../../../client/errors.ts';
import { tableOfKey } from '../../../queries/tables.ts';
import type { DelayName } from '../../../wire/messages.ts';
import { CALLER_WRITER, type LogRecord } from '../log-record.ts';
import type { RoomLog } from './appender.ts';
import type { ServerLedger, UnansweredWrite } from './server-ledger.ts';
import { LateInLine, Write, type Outcome, type Refused } from './write.ts';

const APP_FAILED: Refused = {
  errorName: 'RuleFailed',
  reason:
    'a mutation or a schema is too slow, or has met an outage: nothing is written, so try again',
};

export interface ServerWrite extends Pick<Write, 'room' | 'key' | 'author'> {
  /** Of all writes with this key to the room and topic, on any server, only the first takes effect. */
  readonly idempotencyKey?: string | undefined;
}

export type Identity = Pick<Write, 'writer' | 'sequence'>;

export interface DecidedWrite extends ServerWrite, Pick<Write, 'needsPrevious' | 'dependsOn'> {
  readonly scope?: Write['scope'];
  readonly claim?: Write['claim'];
  /** For a bridge, which numbers its writes itself. */
  readonly as?: Identity;
  /** The tables whose rows its decision reads. It waits for the earlier writes of its lane to these. */
  readonly readsTables?: readonly string[] | undefined;
  /** With the scope 'outside': whether the database has lost the earlier call that has left this record. */
  readonly isLost?: ((writer: string, logged: LogRecord) => Promise<boolean>) | undefined;
  decide(
    previous: LogRecord | undefined,
    own: Identity & Pick<Write, 'hasEnded'>,
  ): ReturnType<Write['decide']>;
}

export interface Written {
  readonly offset: number;
  /** What a mutation has returned. */
  readonly value?: unknown;
}

export class ServerSubmission extends Write implements UnansweredWrite {
  older: UnansweredWrite | undefined;
  newer: UnansweredWrite | undefined;
  readonly log: RoomLog;
  readonly bytes: number;
  readonly startMs: number;
  readonly written: Promise<Written>;
  /** Why it was last delayed. */
  cause: unknown;
  readonly #write: DecidedWrite;
  readonly #ledger: ServerLedger;
  #runsAgain = false;
  #resolve!: (written: Written) => void;
  #reject!: (error: Error) => void;

  constructor(
    ledger: ServerLedger,
    log: RoomLog,
    bytes: number,
    write: DecidedWrite,
    as: Identity,
  ) {
    super(as.writer, as.sequence, write.room, write.key, write.author);
    this.log = log;
    this.bytes = bytes;
    this.startMs = log.partition.client.cluster.host.clock.monotonicMs();
    this.written = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.needsPrevious = write.needsPrevious;
    this.scope = write.scope;
    this.claim = write.claim;
    this.dependsOn = write.dependsOn;
    // A frozen owner may get the first attempt after the second has landed.
    this.needsOwnId = as.writer.id.startsWith(CALLER_WRITER);
    this.#write = write;
    this.#ledger = ledger;
  }

  decide(previous: LogRecord | undefined): ReturnType<Write['decide']> {
    return this.#write.decide(previous, this);
  }

  override waitsForEarlier(): boolean {
    const { readsTables } = this.#write;
    if (readsTables === undefined) return false;
    for (let earlier = this.previous; earlier !== undefined; earlier = earlier.previous) {
      // A mutation has the turn of the whole room anyway.
      if (earlier.scope !== undefined) continue;
      const table = tableOfKey(earlier.key);
      if (readsTables.includes(table)) return true;
      // That one has waited in the same way, so a bulk of such writes is not searched again and again.
      const hasWaited = earlier instanceof ServerSubmission && earlier.#write.readsTables;
      if (hasWaited && table === tableOfKey(this.key)) return false;
    }
    return false;
  }

  /** Unlike a page, server code repeats a call only because it wants the effect. */
  override async whyLostOutside(logged: LogRecord | undefined): Promise<'runs again' | undefined> {
    // Once the database has the call again, only the bridge can bring its new result.
    if (logged !== undefined)
      this.#runsAgain ||= (await this.#write.isLost?.(this.writer.id, logged)) ?? false;
    return this.#runsAgain ? 'runs again' : undefined;
  }

  override onDelay(errorName: DelayName, error: unknown): void {
    this.cause = error;
    // This server will not become newer, and its later writes would wait behind this one.
    if (errorName === 'ServerOutdated')
      this.giveUp(new RoomError({ errorName, reason: messageOf(error) }, this.room));
    else if (errorName === 'RuleFailed' && this.#blocksOthers(error)) {
      this.refusal = APP_FAILED;
      this.decideAgain();
    }
  }

  onOutcome(outcome: Outcome): void {
    this.#ledger.remove(this);
    if ('offset' in outcome) this.#resolve(outcome);
    else if (outcome.errorName === 'RecordTooLarge')
      this.#reject(new RecordTooLarge(outcome.reason));
    else this.#reject(new RoomError(outcome, this.room));
  }

  giveUp(error: Error): void {
    this.#ledger.remove(this);
    this.cancel();
    this.#reject(error);
  }

  /** The server's code has one lane in a room, whomever it serves. So a write may wait for the app's code only alone. */
  #blocksOthers(error: unknown): boolean {
    return (
      this.next !== undefined &&
      this.scope !== 'outside' &&
      this.log.partition.isCurrent &&
      !((error as Error).cause instanceof LateInLine)
    );
  }
}
