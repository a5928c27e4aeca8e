/** What readers need of the page to which they send. */
import type { OpenQuery } from '../../operator/activity-report.ts';
import type { JoinedRoom } from '../../operator/user-report.ts';
import type { Selection } from '../../queries/selection.ts';
import type { FromServer, PublicUser } from '../../wire/messages.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import type { Account } from '../users/accounts.ts';
import type { Allowance } from '../users/allowance.ts';
import type { Asking } from '../users/rule-evaluator.ts';
import type { Changes } from '../waiting.ts';
import type { SavedRequest } from './saved-request.ts';
import type { SmallMap } from '../small-map.ts';

/** Something that a page has asked for in a room. */
export interface Request {
  end(): void;
  /** Undefined while it has work to do. */
  save(): SavedRequest | undefined;
  /** Only a subscription has it. */
  describe?(): JoinedRoom['subscriptions'][number];
  /** Undefined unless it is a query that the app has opened. */
  usage?(): QueryUsage | undefined;
  takeDigests?(digests: readonly number[]): void;
  /** The user or the rules may have changed. */
  doubtView?(): void;
  /** Undefined unless it is for a whole table, and its `follow` names `references`. */
  asTableLender?(): TableLender | undefined;
}

/** What an open query reads, and what that has cost so far. */
export interface QueryUsage extends Pick<
  OpenQuery,
  'rowsScanned' | 'rowsReturned' | 'isViewed' | 'isLive'
> {
  readonly topic: string;
  readonly selection: Selection;
  /** As in `IndexCursor`. */
  readonly isWasteful: boolean;
}

/** A request for a whole table, to whose rows the page's other requests can refer (queries/shared-rows.ts). */
export interface TableLender {
  readonly id: number;
  readonly partition: FollowedPartition;
  readonly table: string;
  /** Takes the present version of a row, as the user sees it now. Returns whether the page's copy has it. */
  hasPresentRow(row: LogRecord): boolean;
}

/** A record, or a reference to one. */
export type SentRecord = Pick<LogRecord, 'encoded' | 'offset' | 'writer' | 'sequence'> &
  Partial<Pick<LogRecord, 'timestampMs'>>;

export interface RecordOutput {
  /** The key of the page's writer. */
  readonly writer: string | undefined;
  readonly isBlocked: boolean;
  send(message: FromServer): void;
  /** Says that more will be sent in this turn, but only in a later promise. */
  expectMore(): void;
  sendRecord(id: number, record: SentRecord, isPartial?: true): void;
  sendRecords(id: number, records: readonly SentRecord[], isPartial?: true): void;
  /** Lets the partial records take effect. */
  complete(id: number, last: LogRecord | undefined, ownSequence: number | undefined): void;
  /** What `send` sends is in one message. */
  together(send: () => void): void;
}

/** `user` is the latest result of `authenticate`, and waits while that is asked again. */
export interface Recipient extends Asking {
  readonly services: Services;
  readonly publicUser: PublicUser;
  readonly output: RecordOutput;
  readonly account: Account;
  /** The connection's, which also charges the account. */
  readonly allowance: Allowance;
  /** Notified when the output drains, a right is decided, or a write is answered. It closes with the connection. */
  readonly changes: Changes;
}

/** A page's right to read a room. */
export interface RoomAccess {
  readonly page: Recipient;
  readonly room: string;
  readonly state: 'checking' | 'granted' | 'denied' | 'dormant' | 'left';
  readonly maySend: boolean;
  readonly wasGranted: boolean;
  /** By the id that the page has given them. */
  readonly requests: SmallMap<number, Request>;
  /** Has the rule asked if the state is 'dormant'. */
  rouse(): void;
}
