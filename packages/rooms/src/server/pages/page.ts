/** What the parts that serve one page share. */
import type { Clock, Random } from '@odradek/ports';
import type { App } from '../../app/rules.ts';
import type { PageLimits, PublicUser } from '../../wire/messages.ts';
import type { OtherTopics } from '../log/other-topics.ts';
import type { RoomLogs } from '../log/room-logs.ts';
import type { Presence } from '../peers/presence.ts';
import type { Rechecks } from '../peers/rechecks.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import type { Account, Accounts } from '../users/accounts.ts';
import type { Allowance } from '../users/allowance.ts';
import type { Asking } from '../users/asker.ts';
import type { Quotas } from '../users/quotas.ts';
import type { RuleCalls } from '../users/rule-calls.ts';
import type { Changes } from '../waiting.ts';
import type { ServerWriter } from '../writes/server-writer.ts';
import type { Refused } from '../writes/write.ts';
import type { Output, Outputs } from './output.ts';

/** What all pages of a server share. */
export interface Services {
  readonly app: App;
  readonly pageLimits: PageLimits;
  readonly clock: Clock;
  readonly random: Random;
  readonly warnings: RareWarnings;
  readonly logs: RoomLogs;
  readonly otherTopics: OtherTopics;
  readonly presence: Presence;
  readonly rechecks: Rechecks;
  readonly serverWriter: ServerWriter;
  readonly outputs: Outputs;
  readonly accounts: Accounts;
  readonly ruleCalls: RuleCalls;
  /** Undefined if the app has none. */
  readonly quotas: Quotas | undefined;
  /** Refuses a user's write if the room's stream is closed. Undefined at once if the room is no stream. */
  readonly whyClosed: (topic: string, room: string) => Promise<Refused | undefined> | undefined;
}

/** A page that has been welcomed. `user` is the latest result of `authenticate`, and waits while that is asked again. */
export interface Page extends Asking {
  readonly services: Services;
  readonly memberId: string;
  readonly publicUser: PublicUser;
  readonly output: Output;
  readonly account: Account;
  /** The connection's, which also charges the account. */
  readonly allowance: Allowance;
  /** Notified when the output drains, a right is decided, or a write is answered. It closes with the connection. */
  readonly changes: Changes;
}
