/** What the parts that serve one page share. */
import type { PublicUser } from '../../wire/messages.ts';
import type { Services } from '../services.ts';
import type { Account } from '../users/accounts.ts';
import type { Allowance } from '../users/allowance.ts';
import type { Asking } from '../users/asker.ts';
import type { Changes } from '../waiting.ts';
import type { Output } from './output.ts';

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
