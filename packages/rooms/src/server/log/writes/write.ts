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
      readonly timestampMs?: number | undefined;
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

/** What a write needs of its lane (lane.ts). */
interface OwnLane {
  readonly first: Write | undefined;
  end(write: Write, outcome?: Outcome): void;
  decideAgain(from: Write): void;
  wake(): void;
}

/** One object stands for a write until its outcome. Each kind of writer extends this class, and hands it to an appender. */
export abstract class Write {
  readonly writer: Writer;
  readonly sequence: number;
  readonly room: string;
  /** A write with the key '' ends its batch, so that later writes are decided by what it leaves. */
  readonly key: string | null;
  readonly author: string | null;

  // The writer sets these before it submits the write.
  isRepeated = false;
  /** Looks it up as if it were repeated, so that no page can give two writes the same id for a handler. */
  needsOwnId = false;
  /** Whether `decide` needs the row that the write replaces. */
  needsPrevious = false;
  /**
   * For a write without a row of its own. 'room': it is decided and appended while no other write of the room is.
   * 'outside': `decide` has effects in a database, and the write's rows come through a bridge.
   */
  scope: 'room' | 'outside' | undefined;
  /** In a topic of events: the writes with this result of `claimOfEvent` are decided and appended in turn. */
  claim: string | undefined;
  /** Takes the place of its decision, unless the log has the write already. `decideAgain` must follow a change. */
  refusal: Refused | undefined;
  /** Set once a restore is known to have taken the write, or what it depends on. Its refusal then leaves a mark that says so. */
  declare isUndone?: true;
  /** Whether its decision can find that out. */
  declare mayBeUndone?: true;

  // The appender and the lane keep these.
  /** Undefined until the write is submitted. */
  lane: OwnLane | undefined;
  /** Its neighbours in the lane. */
  previous: Write | undefined;
  next: Write | undefined;
  /** Whether it has its outcome, or is cancelled. */
  hasEnded = false;
  /** What to append. The writes that have it are the first of their lane. */
  content: Accepted | Prepared | undefined;
  /** Set if `content` is a mark that makes this refusal final. */
  markedRefusal: Refused | undefined;
  /** Whether it has been in a batch, which may yet be appended although the write is decided again. */
  wasSent = false;
  /** Set while it is in a batch that later ones may follow before its commit. */
  pipeline: { mayGrow: boolean } | undefined;
  /** Increases whenever a decision becomes void, also one that is still being made. */
  version = 0;
  /** Of the attempts to decide it. */
  failures = 0;
  /** Whether it is decided in the turn of its row, its event or its room (row-queues.ts). */
  takesTurn = false;
  /** How often it was found in the way of others, until it has 'lost' its turn (turn-limit.ts). */
  turnChecks: number | 'lost' | 'slow' = 0;

  constructor(
    writer: Writer,
    sequence: number,
    room: string,
    key: string | null,
    author: string | null,
  ) {
    this.writer = writer;
    this.sequence = sequence;
    this.room = room;
    this.key = key;
    this.author = author;
  }

  /**
   * With the scope 'room': whether this change of a row voids the decision. The writes that have it are those that the
   * app's code decides.
   */
  dependsOn?(key: string, change: LogRecord): boolean;
  /** Whether its decision needs a row that an earlier write of its lane has yet to change. */
  waitsForEarlier?(): boolean;
  /** Asked before the row is read, so that not even the time of the answer tells a stranger what the room contains. */
  whyForbidden?(): MaybePromise<Refused | undefined>;
  /** Runs the reading of the row and `decide`, when the writer may have that much memory. */
  inTurn?<T>(work: () => Promise<T>): Promise<T>;
  /**
   * Called again whenever what it has seen may be outdated. An outcome ends the write without a record. If it fails,
   * the write waits.
   */
  abstract decide(previous: LogRecord | undefined): MaybePromise<Accepted | Prepared | Outcome>;
  /** Its refusal is going to be appended as a mark, perhaps even if the write is cancelled. */
  onMark?(): void;

  /** An earlier attempt is in the log. The outcome waits for the result, which may fail as `decide` does. */
  onFoundInLog?(): Promise<void> | undefined;
  /** With the scope 'outside': what becomes of it if the log has accepted it, but its database has lost it. It may fail, too. */
  whyLostOutside?(logged: LogRecord | undefined): Promise<Refused | 'runs again' | undefined>;
  onDelay?(errorName: DelayName, error: unknown): void;
  /** Called once, unless the write is cancelled. */
  abstract onOutcome(outcome: Outcome): void;

  /** A batch that is on its way may still contain the write. */
  cancel(): void {
    this.lane?.end(this);
  }

  decideAgain(): void {
    this.lane?.decideAgain(this);
  }

  undecide(): void {
    this.version++;
    this.content = undefined;
    this.markedRefusal = undefined;
    // Later decisions do not reckon with this record any more, though it may be committed.
    if (this.pipeline !== undefined) this.pipeline.mayGrow = false;
  }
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

/** A lost write depends on an earlier one, which another page may still send again. */
export class AwaitsLostWrite extends Error {
  override readonly name = 'AwaitsLostWrite';
  /** Such a wait is over before a notice would be of use. */
  readonly isBrief: boolean;

  constructor({ isBrief } = { isBrief: false }) {
    super('the write depends on a lost one');
    this.isBrief = isBrief;
  }
}

/** The write, or its row, has a newer version than this server. It waits until the page reaches a newer one. */
export class ServerOutdated extends Error {
  override readonly name = 'ServerOutdated';
}
