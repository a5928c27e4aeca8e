/** What a bridge from a database needs of a room server. */
import type { Clock, Logger, Random } from '@odradek/ports';
import type { MetricFamily } from '@odradek/ports/metric-types';
import type { App } from '../../app/rules.ts';
import type { OutsideChange } from '../admission/outside-change.ts';
import type { Unmended } from '../log/database-losses.ts';
import type { FollowedDatabase } from '../log/followed-rows.ts';
import type { FoundLoss } from '../log/lost-calls.ts';
import type { RecheckOptions } from '../rechecks/api.ts';
import type { AwaitedTopics, ReconciliationHold } from '../rechecks/holds.ts';
import type { MaybePromise } from '../waiting.ts';

export type { AwaitedTopics, OutsideChange, ReconciliationHold };

/** How far a room had come when a write ended. Another bridge may have been ahead. */
export interface Witness {
  readonly partition: number;
  readonly room: string;
  readonly position: number;
  /** The records of the write lie below this offset. Earlier versions have not stored it. */
  readonly endOffset?: number;
}

/** The outcome of a `write`. */
export interface WriteResult extends Witness {
  /** The changes that this call has left out, because the rows of the room forbid them. */
  readonly refused?: readonly { readonly position: number; readonly problem: string }[];
}

export interface StoredRow {
  readonly room: string;
  readonly key: string;
  /** Whether it was written from a table of this source. */
  readonly isOfTable: boolean;
}

/** What a change would do to its row. */
export type Effect = 'added' | 'changed' | 'deleted' | 'none';

/** A row that has its value already, but whose record does not name this database, as in format 1. It has to be written again. */
export interface UnmarkedRow {
  readonly author: string | null;
}

/** The log, as one database writes to it. Each method waits until the server serves, and has built the store that it needs. */
export interface SourceLog {
  /** All servers of this log agree on it. It is made when it is first asked for, and again if it is `outdated`. */
  id(outdated?: string): Promise<string>;
  /**
   * Appends those changes whose positions the room has not reached. Any number of servers may do so at once, if each
   * passes all changes of the room and topic in order.
   */
  write(room: string, topic: string, changes: readonly OutsideChange[]): Promise<WriteResult>;
  /**
   * Runs `work`, which has to begin with a `recheck` of each selection. From then until it has succeeded, no server asks the read
   * rules of these users and rooms, so they get nothing. After a failure that lasts until the work is repeated, or no server has a bridge.
   * `position` is that of the last of these rechecks. Without selections, it only ends what a failure has left.
   */
  whileHolding(
    position: number,
    selections: readonly RecheckOptions[],
    work: () => Promise<void>,
  ): Promise<void>;
  /** Call it while no recheck waits. It ends a hold that nobody has renewed for a minute, as when a restore has taken its recheck. */
  endSilentHold(): Promise<void>;
  /**
   * Holds these users and rooms until `endReconciliationHold`, or until no server has a bridge. A `recheck` of each selection has to
   * follow. If there is such a hold already, this adds to its topics and selections, and gives it a higher position. Each topic has its own
   * hold for readers, and one for each `cause`. It resolves when the servers have been told, and `reconciliationHolds` has the hold.
   */
  holdUntilReconciled(awaited: AwaitedTopics, selections: readonly RecheckOptions[]): Promise<void>;
  /** These holds, as far as this server knows. It begins one itself, for all topics, when it finds that its log was restored. */
  reconciliationHolds(): readonly ReconciliationHold[];
  /** It does nothing if the hold has a higher position by now. */
  endReconciliationHold(hold: ReconciliationHold): Promise<void>;
  /** Replaces a text that the log keeps for this database by what `next` makes of it. Undefined leaves it as it is. */
  changeNote(name: string, next: (stored: string | undefined) => string | undefined): Promise<void>;
  /**
   * `incarnation` changes with each restart or restore of the database. After a change, pages ask whether it still has their calls.
   * `findLoss` is called if the log knows an earlier incarnation. Only the first server that notes the change resolves with its result.
   */
  noteIncarnation(
    incarnation: string,
    findLoss?: () => Promise<FoundLoss | undefined>,
  ): Promise<FoundLoss | undefined>;
  /** The one that any server has noted last. */
  incarnation(): Promise<string | undefined>;
  /** The topics whose rooms may still show what the database has lost, as far as this server has read. Calls on that state are refused. */
  unmended(): Promise<Unmended | undefined>;
  /** These topics have been reconciled. It does nothing if the database has another incarnation by now. */
  noteMended(incarnation: string): Promise<void>;
  /** The highest position in a topic, or -1. It may ignore what was written before `afterMs`, and waits for no store. */
  lastPosition(topic: string, afterMs: number): Promise<number>;
  /** Whether the log still has a write. It does not wait for a store that is being built. */
  hasWritten(topic: string, witness: Witness): Promise<boolean>;
  /** Resolves when this server has read all that any server has written to the topic. The methods below do not wait for that. */
  sync(topic: string): Promise<void>;
  /** The last position of a room, or -1. */
  positionOf(room: string, topic: string): Promise<number>;
  /** Compares the value and the version of each change with its row. In a topic with a handler, it protects the unmarked rows itself. */
  effectsOf(
    room: string,
    topic: string,
    changes: readonly OutsideChange[],
  ): Promise<(Effect | UnmarkedRow)[]>;
  /** All rows of a topic, up to `count` at a time. One that changes meanwhile may be left out, or come in an earlier state. */
  rows(topic: string, count: number): AsyncGenerator<readonly StoredRow[], void>;
}

/** For `odradek/postgres`. It may change between releases. */
export interface BridgePort {
  readonly app: App;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** `source` is made of letters, digits and hyphens. */
  logOf(source: string): SourceLog;
  /** The ids of the databases that a bridge of this log has reached. */
  sources(): Promise<string[]>;
  /** This server asks no read rule until the result is called, and `afterMs` have passed. The rights that it has granted stay. */
  holdLocally(awaited: AwaitedTopics): (afterMs?: number) => void;
  /** A change to a topic of the app as `write` takes it, or the reason why it can never be written. Fails in an outage. */
  validate(
    room: string,
    topic: string,
    change: OutsideChange,
  ): MaybePromise<OutsideChange | string>;
  /**
   * From now on all servers of the log refuse other writes to the rows of this database's tables. Call it again when `source` has
   * changed. It resolves when the log has that.
   */
  protectRows(database: FollowedDatabase): Promise<void>;
  /** What is written after this resolves is delivered by the new rights. */
  recheck(selection: RecheckOptions): Promise<void>;
  /** Increases whenever this server finds that the log is not what it had read. */
  restarts(): number;
  /** False if it is certain that no page or stream of any server waits for a record. */
  mayHaveReaders(): boolean;
  /** Adds to the server's metrics, until the result is called. Families of the same name are merged. */
  addMetrics(read: () => readonly MetricFamily[]): () => void;
}
