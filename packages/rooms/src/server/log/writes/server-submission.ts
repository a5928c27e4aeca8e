/** One write of the server itself or of the app's server code, from its submission until its promise is settled. */
import { RecordTooLarge } from '@odradek/client';
import { messageOf } from '@odradek/ports/errors';
import { RoomError } from '../../../client/errors.ts';
import type { DelayName } from '../../../wire/messages.ts';
import type { Link } from '../../queue.ts';
import { CALLER_WRITER, type LogRecord } from '../log-record.ts';
import type { RoomLog } from './appender.ts';
import type { Pending } from './pending.ts';
import type { UnansweredWrite, UnansweredWrites } from './unanswered-writes.ts';
import { LateInLine, type Outcome, type Refused, type Write, type Writer } from './write.ts';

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

export interface DecidedWrite
  extends ServerWrite, Pick<Write, 'needsPrevious' | 'scope' | 'dependsOn'> {
  /** For a bridge, which numbers its writes itself. */
  readonly as?: Identity;
  decide(
    previous: LogRecord | undefined,
    own: Identity & { hasEnded(): boolean },
  ): ReturnType<Write['decide']>;
}

export interface Written {
  readonly offset: number;
  /** What a mutation has returned. */
  readonly value?: unknown;
}

export class ServerSubmission implements Write, UnansweredWrite {
  readonly log: RoomLog;
  readonly bytes: number;
  readonly startMs: number;
  readonly written: Promise<Written>;
  readonly room: string;
  readonly key: string | null;
  readonly author: string | null;
  readonly needsPrevious: boolean;
  readonly scope: Write['scope'];
  readonly dependsOn: Write['dependsOn'];
  readonly writer: Writer;
  readonly sequence: number;
  readonly isRepeated: boolean;
  readonly needsOwnId: boolean;
  refusal: Refused | undefined;
  /** Why it was last delayed. */
  cause: unknown;
  readonly #write: DecidedWrite;
  readonly #unanswered: UnansweredWrites;
  readonly #pending: Pending;
  /** Undefined once it has ended. */
  #link: Link<UnansweredWrite> | undefined;
  #resolve!: (written: Written) => void;
  #reject!: (error: Error) => void;

  /** Hands the write to the appender of its room. */
  constructor(
    unanswered: UnansweredWrites,
    log: RoomLog,
    bytes: number,
    write: DecidedWrite,
    { writer, sequence }: Identity,
    isRepeated: boolean,
  ) {
    this.log = log;
    this.bytes = bytes;
    this.startMs = log.partition.client.cluster.host.clock.monotonicMs();
    this.written = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.room = write.room;
    this.key = write.key;
    this.author = write.author;
    this.needsPrevious = write.needsPrevious;
    this.scope = write.scope;
    this.dependsOn = write.dependsOn;
    this.writer = writer;
    this.sequence = sequence;
    this.isRepeated = isRepeated;
    // A frozen owner may get the first attempt after the second has landed.
    this.needsOwnId = writer.id.startsWith(CALLER_WRITER);
    this.#write = write;
    this.#unanswered = unanswered;
    this.#link = unanswered.add(this);
    this.#pending = log.appender.submit(this) as Pending;
  }

  decide(previous: LogRecord | undefined): ReturnType<Write['decide']> {
    const { writer, sequence } = this;
    const hasEnded = (): boolean => this.#link === undefined;
    return this.#write.decide(previous, { writer, sequence, hasEnded });
  }

  onDelay(errorName: DelayName, error: unknown): void {
    this.cause = error;
    // This server will not become newer, and its later writes would wait behind this one.
    if (errorName === 'ServerOutdated')
      this.giveUp(new RoomError({ errorName, reason: messageOf(error) }, this.room));
    else if (errorName === 'RuleFailed' && this.#blocksOthers(error)) {
      this.refusal = APP_FAILED;
      this.#pending.decideAgain();
    }
  }

  onOutcome(outcome: Outcome): void {
    this.#end();
    if ('offset' in outcome) this.#resolve(outcome);
    else if (outcome.errorName === 'RecordTooLarge')
      this.#reject(new RecordTooLarge(outcome.reason));
    else this.#reject(new RoomError(outcome, this.room));
  }

  giveUp(error: Error): void {
    this.#end();
    this.#pending.cancel();
    this.#reject(error);
  }

  #end(): void {
    if (this.#link !== undefined) this.#unanswered.delete(this.#link);
    this.#link = undefined;
  }

  /** The server's code has one lane in a room, whomever it serves. So a write may wait for the app's code only alone. */
  #blocksOthers(error: unknown): boolean {
    return (
      this.#pending.next !== undefined &&
      this.scope !== 'outside' &&
      this.log.partition.isCurrent &&
      !((error as Error).cause instanceof LateInLine)
    );
  }
}
