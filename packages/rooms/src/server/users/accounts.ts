/** What each user has used of the limits on this server, through pages and over HTTP together. */
import type { Clock } from '@odradek/ports';
import type { Limits } from '../../app/limits.ts';
import { SmallMap } from '../small-map.ts';
import { Changes } from '../waiting.ts';
import { Allowance, type Debts } from './allowance.ts';
import { Turns } from './turns.ts';

/**
 * About what these need in the heap at their largest, which is while they wait for a rule or a slow page. A room needs
 * `question` on top while its read rule is asked. test/rooms/unruly/costs.test.ts measures them.
 */
export const COSTS = {
  room: 1536,
  question: 5120,
  request: 4096,
  /** A count of unread events and a query need these on top of `request`. */
  count: 1024,
  /** A query is largest while it waits for its turn to scan. */
  query: 6144,
  /** For all rows of a topic without views and tables. */
  plainQuery: 2048,
  range: 256,
  windowRow: 192,
  offeredRow: 80,
  watch: 4096,
  write: 5120,
  text: 1024,
  /** A presence or a waiting signal, without its characters. */
  presence: 1536,
} as const;

/** The share of `memoryBytes` that waiting writes may have on top, and again the offsets that reads have looked up. */
const PASSING_SHARE = 1 / 4;
/** How many reads of a user may use the log at the same time, and how many of one page. As many may read rows. */
const READS = 8;
const READS_OF_PAGE = 4;
/** How many rows may be in memory because one rule or mutation decides about a user's writes to them. */
const ROWS_OF_RULE = 16;
const TIDY_SIZE_MIN = 1024;
/** Smaller debts are not worth storing. */
const SAVED_OWED_MS_MIN = 1000;
const SAVED_USERS_MAX = 1000;

export type SavedDebts = readonly (readonly [userId: string, debts: Debts])[];

export class Account {
  readonly id: string;
  readonly allowance: Allowance;
  /** The connections and the HTTP requests that use the account, and those requests that wait for records. */
  uses = 0;
  waiting = 0;
  /** Of rooms, requests, presence and signals. */
  heldBytes = 0;
  writeBytes = 0;
  readonly #limits: Limits['user'];
  readonly #clock: Clock;
  #offsetBytes = 0;
  /** Most users never need these. */
  #freed: Changes | undefined;
  #reads: Turns | undefined;
  #rowReads: Turns | undefined;
  #rowTurns: SmallMap<object, Turns> | undefined;

  constructor(id: string, limits: Limits, clock: Clock) {
    this.id = id;
    this.allowance = new Allowance(limits.user, clock);
    this.#limits = limits.user;
    this.#clock = clock;
  }

  /** Rows come from the store, so they need not wait while the log is out of reach. */
  readsOf(hasRows: boolean): Turns {
    if (hasRows) return (this.#rowReads ??= new Turns(READS, READS_OF_PAGE));
    return (this.#reads ??= new Turns(READS, READS_OF_PAGE));
  }

  /** Each rule and mutation has its own, so one that hangs holds up no other. */
  rowTurnsOf(rule: object = this): Turns {
    const all = (this.#rowTurns ??= new SmallMap());
    let turns = all.get(rule);
    if (turns === undefined) all.set(rule, (turns = new Turns(ROWS_OF_RULE)));
    return turns;
  }

  get hasTooManyWrites(): boolean {
    return this.writeBytes > PASSING_SHARE * this.#limits.memoryBytes;
  }

  get mayLookUp(): boolean {
    return this.#offsetBytes <= PASSING_SHARE * this.#limits.memoryBytes;
  }

  /** Undefined if so much more may be held. */
  whyFull(bytes: number): string | undefined {
    const { memoryBytes } = this.#limits;
    return this.heldBytes + bytes > memoryBytes
      ? `the rooms, subscriptions and presence of a user may need ${memoryBytes} bytes of the server's memory: leave some`
      : undefined;
  }

  addOffsets(count: number): void {
    this.#offsetBytes += 8 * count;
    if (count < 0) this.notify();
  }

  /** Resolves when `mayLookUp` holds, or `isOutdated` after a call of `notify`. */
  async whenMayLookUp(isOutdated: () => boolean): Promise<void> {
    await (this.#freed ??= new Changes(this.#clock)).until(() => this.mayLookUp || isOutdated());
  }

  notify(): void {
    this.#freed?.notify();
  }
}

export class Accounts {
  readonly #limits: Limits;
  readonly #clock: Clock;
  readonly #byUser = new Map<string, Account>();
  #tidySize = TIDY_SIZE_MIN;

  constructor(limits: Limits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
  }

  /** `leave` must follow. */
  enter(userId: string): Account {
    const account = this.#of(userId);
    account.uses++;
    return account;
  }

  /** The account stays until it is paid for, so that connecting again does not renew it. */
  leave(account: Account): void {
    account.uses--;
    this.#forgetIfSettled(account);
  }

  /** The largest debts, for the next server. */
  save(): SavedDebts {
    return [...this.#byUser.values()]
      .filter(({ allowance }) => allowance.owedMs >= SAVED_OWED_MS_MIN)
      .sort((one, other) => other.allowance.owedMs - one.allowance.owedMs)
      .slice(0, SAVED_USERS_MAX)
      .map(({ id, allowance }) => [id, allowance.save()]);
  }

  resume(saved: SavedDebts): void {
    for (const [userId, debts] of saved) this.#of(userId).allowance.resume(debts);
  }

  #of(userId: string): Account {
    let account = this.#byUser.get(userId);
    if (account !== undefined) return account;
    // Whenever the accounts have doubled, and so without a timer.
    if (this.#byUser.size >= this.#tidySize) {
      for (const each of this.#byUser.values()) this.#forgetIfSettled(each);
      this.#tidySize = Math.max(TIDY_SIZE_MIN, 2 * this.#byUser.size);
    }
    this.#byUser.set(userId, (account = new Account(userId, this.#limits, this.#clock)));
    return account;
  }

  #forgetIfSettled({ id, uses, allowance }: Account): void {
    if (uses === 0 && allowance.owedMs === 0) this.#byUser.delete(id);
  }
}
