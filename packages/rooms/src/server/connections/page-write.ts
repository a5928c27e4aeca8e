/** One write of a page on its way into the log. The lane may ask for its decision several times before it ends. */
import type { User } from '../../app/rules.ts';
import { tableOfRecord } from '../../app/tables.ts';
import type { DelayName } from '../../wire/messages.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { claimOfResent, decideResent } from '../admission/lost-writes.ts';
import type { LogRecord } from '../log/log-record.ts';
import { CallRunner, type CallVerdict } from '../admission/mutations/call-runner.ts';
import type { Allowance } from '../users/allowance.ts';
import { Asker, RuleBroken } from '../users/asker.ts';
import { andThen, type MaybePromise } from '../waiting.ts';
import type { Submitted } from '../log/writes/pending.ts';
import {
  OverRate,
  type Accepted,
  type Outcome,
  type Refused,
  type Write,
  type Writer,
} from '../log/writes/write.ts';
import { authorizeCall } from '../admission/authorize-call.ts';
import { authorizeChange, type ChangeSender } from '../admission/authorize-change.ts';
import { authorizeWrite } from '../admission/authorize-write.ts';
import type { Page } from './page.ts';
import type { Services } from '../services.ts';
import type { PageWrite } from '../admission/validate-form.ts';

/** A refused repeated write leaves a mark in the log, also from a user who may write nothing. So it costs more. */
const MARK_COST = 10;

export const CANCELLED: Refused = { errorName: 'Cancelled', reason: 'the write was cancelled' };
const RULE_BROKEN: Refused = {
  errorName: 'RuleFailed',
  reason: "a rule of the app keeps failing on this write: the server's log has the cause",
};

/** Those who have the writes of a page. */
export interface WriteOwner {
  readonly page: Page;
  readonly writer: Writer;
  whyUnreadable(room: string, asker: Asker): MaybePromise<string | undefined>;
  isUnanswered(sequence: number): boolean;
  delayed(sequence: number, errorName: DelayName): void;
  answer(sequence: number, outcome: Outcome): void;
}

export class PageAdmission implements ChangeSender, Write {
  readonly services: Services;
  readonly allowance: Allowance;
  readonly asker: Asker;
  readonly writer: Writer;
  readonly sequence: number;
  readonly room: string;
  readonly key: string | null;
  readonly author: string;
  readonly isRepeated: boolean;
  readonly needsPrevious: boolean;
  readonly scope: Write['scope'];
  readonly claim: string | undefined;
  readonly submitted: Submitted;
  refusal: Refused | undefined;
  /** Set for the call of a mutation that the app has. */
  readonly #runner: CallRunner | undefined;
  readonly #owner: WriteOwner;
  readonly #write: PageWrite;
  readonly #partition: FollowedPartition;
  #release: (() => void) | undefined;
  #isEnded = false;
  #wasAsked = false;

  /** Hands the write to the appender of its room. */
  constructor(owner: WriteOwner, write: PageWrite, isCancelled: boolean) {
    const { services, allowance, account } = owner.page;
    const { partition, appender } = services.logs.of(write.topic, write.room);
    this.services = services;
    this.allowance = allowance;
    this.asker = new Asker(services, account.id, () => {
      this.submitted.decideAgain();
      // The lane is in the pause after its failure.
      partition.changes.notify();
    });
    this.writer = owner.writer;
    this.sequence = write.sequence;
    this.room = write.room;
    this.key = write.key;
    this.author = account.id;
    this.isRepeated = write.isRepeated === true;
    this.needsPrevious = partition.hasRows;
    this.#owner = owner;
    this.#write = write;
    this.#partition = partition;
    const { call } = write;
    const mutation = call && services.app.mutations?.get(call.name);
    this.#runner = mutation && new CallRunner(services, partition, mutation, call!);
    this.scope = call && (this.#runner?.scope ?? 'room');
    this.claim = partition.hasRows ? undefined : claimOfResent(this, write);
    if (isCancelled && !this.#mayBeInDatabase) this.refusal = CANCELLED;
    this.submitted = appender.submit(this);
  }

  get needsOwnId(): boolean {
    return this.services.handledTopics.has(this.#write.topic);
  }

  withdraw(): void {
    if (!this.#mayBeInDatabase) this.#refuse(CANCELLED);
  }

  dependsOn(key: string, change: LogRecord): boolean {
    if (this.scope === undefined || this.#write.acceptedMs !== undefined) return true;
    return this.#runner?.dependsOn(key, change) ?? false;
  }

  hasEnded(): boolean {
    return this.#isEnded;
  }

  user(): MaybePromise<User> {
    return this.#owner.page.user();
  }

  whyForbidden(): MaybePromise<Refused | undefined> {
    const reason = this.#owner.whyUnreadable(this.room, this.asker);
    return andThen(reason, this, PageAdmission.#forbidden);
  }

  static #forbidden(
    it: PageAdmission,
    reason: string | undefined,
  ): MaybePromise<Refused | undefined> {
    if (reason !== undefined) return { errorName: 'NotAllowed', reason };
    return it.services.whyClosed(it.#write.topic, it.room);
  }

  inTurn<T>(work: () => Promise<T>): Promise<T> {
    const { page } = this.#owner;
    const { app } = this.services;
    const table = tableOfRecord(app, this.#write.topic, this.key);
    const rule = this.#runner?.mutation ?? (table && app.rulesOf(this.room)?.write.get(table.name));
    return page.account.rowTurnsOf(rule).run(page, () => (this.#checkRate(), work()));
  }

  /** Fails with `OverRate`, `RuleFailed` or `ServerOutdated`. */
  decide(row: LogRecord | undefined): MaybePromise<Accepted | CallVerdict> {
    const write = this.#write;
    this.#checkRate();
    this.#wasAsked = true;
    this.#release?.();
    if (write.acceptedMs === undefined && this.claim === undefined) return this.#authorize(row);
    const authorize = (): MaybePromise<Accepted | CallVerdict> => (
      this.#checkRate(),
      this.#authorize(row)
    );
    return decideResent({ sender: this, partition: this.#partition, write, row, authorize });
  }

  isUnanswered(writer: string, sequence: number): boolean {
    const isEarlier = writer === this.writer.id && sequence < this.sequence;
    return isEarlier && this.#owner.isUnanswered(sequence);
  }

  onMark(): void {
    this.allowance.take('recordsPerSecond', MARK_COST);
  }

  onDelay(errorName: DelayName, error: unknown): void {
    if (error instanceof RuleBroken) this.#refuse(RULE_BROKEN);
    else this.#owner.delayed(this.sequence, errorName);
  }

  onOutcome(outcome: Outcome): void {
    this.#owner.answer(this.sequence, outcome);
  }

  onReserved(release: () => void): void {
    this.#release = release;
    if (this.#isEnded) release();
  }

  end(): void {
    this.#isEnded = true;
    this.#release?.();
    this.asker.forget();
  }

  #authorize(row: LogRecord | undefined): MaybePromise<Accepted | CallVerdict> {
    const write = this.#write;
    if (write.call !== undefined) return authorizeCall(this, write, this.#runner);
    return write.target ? authorizeChange(this, write) : authorizeWrite(this, write, row);
  }

  /** No mark in the log can take back what the app's database has committed. */
  get #mayBeInDatabase(): boolean {
    if (this.#write.call === undefined || !(this.isRepeated || this.#wasAsked)) return false;
    if (this.#runner !== undefined) return this.scope === 'outside';
    // A server of another version may have run it.
    const known = [...(this.services.app.mutations?.values() ?? [])];
    return (
      this.isRepeated && known.some((it) => it.runOutside && it.topic.name === this.#write.topic)
    );
  }

  #refuse(refusal: Refused): void {
    this.refusal = refusal;
    this.submitted.decideAgain();
    this.asker.forget();
  }

  #checkRate(): void {
    const waitMs = this.allowance.waitMs('work');
    if (waitMs > 0) throw new OverRate(waitMs);
  }
}
