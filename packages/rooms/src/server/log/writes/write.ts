/** A write on its way into the log. */
import type { RecordInput } from '@odradek/protocol';
import type { Content } from '../../../records/room-record.ts';
import type { Mark } from '../../../records/keys.ts';
import type { DelayName, RefusalName } from '../../../wire/messages.ts';
import type { LogRecord } from '../log-record.ts';
import { Late, type MaybePromise } from '../../waiting.ts';

/** The source of writes: a page's outbox on one connection, or the server's own code. */
export interface Writer {
  /** In the header of its records. */
  readonly id: string;
  /** A result of `writerKeyOf`. */
  readonly key: string;
  /**
   * Set when a record of this writer has reached the log on another way. The page may then have repeated any write that
   * arrives here as new.
   */
  mayBeRepeated: boolean;
}

export interface Refused {
  readonly errorName: RefusalName;
  readonly reason: string;
}

export type Outcome =
  | {
      readonly offset: number;
      readonly acceptedMs?: number | undefined;
      readonly value?: unknown;
      readonly proof?: string | undefined;
    }
  | Refused;

export interface Accepted extends Omit<Content, 'key'> {
  readonly mark?: Mark;
}

export type NewRecord = Omit<RecordInput, 'timestampMs'>;

/** Records that are appended in one batch. The outcome is the offset of the first that names the write and has its result, or no `MORE_HEADER`. */
export interface Prepared {
  readonly records: readonly NewRecord[];
}

export interface Write {
  readonly writer: Writer;
  readonly sequence: number;
  readonly room: string;
  /** A write with the key '' ends its batch, so that later writes are decided by what it leaves. */
  readonly key: string | null;
  readonly author: string | null;
  readonly isRepeated: boolean;
  /** Looks it up as if it were repeated, so that no page can give two writes the same id for a handler. */
  readonly needsOwnId?: boolean;
  /** Whether `decide` needs the row that the write replaces. */
  readonly needsPrevious: boolean;
  /**
   * For a write without a row of its own. 'room': it is decided and appended while no other write of the room is.
   * 'outside': `decide` has effects in a database, and the write's rows come through a bridge.
   */
  readonly scope?: 'room' | 'outside' | undefined;
  /** In a topic of events: the writes with this result of `claimOfEvent` are decided and appended in turn. */
  readonly claim?: string | undefined;
  /** Takes the place of its decision, unless the log has the write already. `decideAgain` must follow a change. */
  refusal?: Refused | undefined;
  /**
   * With the scope 'room': whether this change of a row voids the decision. The writes that have it are those that the
   * app's code decides.
   */
  dependsOn?(key: string, change: LogRecord): boolean;
  /** Asked before the row is read, so that not even the time of the answer tells a stranger what the room contains. */
  whyForbidden?(): MaybePromise<Refused | undefined>;
  /** Runs the reading of the row and `decide`, when the writer may have that much memory. */
  inTurn?<T>(work: () => Promise<T>): Promise<T>;
  /**
   * Called again whenever what it has seen may be outdated. An outcome ends the write without a record. If it fails,
   * the write waits.
   */
  decide(previous: LogRecord | undefined): MaybePromise<Accepted | Prepared | Outcome>;
  /** Its refusal is going to be appended as a mark, perhaps even if the write is cancelled. */
  onMark?(): void;
  onDelay(errorName: DelayName, error: unknown): void;
  /** Called once, unless the write is cancelled. */
  onOutcome(outcome: Outcome): void;
}

/** A rule of the app has thrown or has not answered. `cause` says more, and stays on the server. */
export class RuleFailed extends Error {
  override readonly name = 'RuleFailed';
}

/** A call of the app's code has had to wait for its turn, so it may be late through no fault of its own. */
export class LateInLine extends Late {}

/** The writer has used up its rate, so the write cannot be decided now. */
export class OverRate extends Error {
  override readonly name = 'OverRate';
  readonly waitMs: number;

  constructor(waitMs: number) {
    super('the writer is above its rate');
    this.waitMs = waitMs;
  }
}

/** The write, or its row, has a newer version than this server. It waits until the page reaches a newer one. */
export class ServerOutdated extends Error {
  override readonly name = 'ServerOutdated';
}
