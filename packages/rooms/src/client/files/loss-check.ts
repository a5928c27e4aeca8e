/**
 * A restore that has lost a write may also have lost the files of that write. The server tells so only when the record is
 * back. From the resending until that answer, `resent` in the outbox's head keeps a sign-out from deleting the user's cached files.
 */
import { AbortSource } from '@odradek/client/abort-source';
import type { AbortSignalLike } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { RoomError } from '../errors.ts';
import type { ToFront } from '../link.ts';
import { countRooms, readHead, writeHead } from '../storage/format.ts';
import { Timer } from '../timer.ts';
import type { FilesContext } from './context.ts';
import { statusOf, throwIfAborted } from './failures.ts';
import { hasResentWrites, type DoubtedFiles } from './hook.ts';
import { Job } from './job.ts';
import type { Review } from './review.ts';

/** How long a sign-out waits to learn whether a restore has lost files. */
const VERIFY_MS = 5_000;
/** A message of the session can overtake the change of the head that it tells of. So the head is read again after this time. */
const LOOK_MS = 5_000;
const NO_ANSWER = 'the server has not answered';

export class LossCheck {
  /** Runs in the leading tab. */
  readonly job: Job;
  readonly #context: FilesContext;
  readonly #review: Review;
  /** What the last look at the head has found, or that a message has come since. */
  #finding: 'settled' | 'doubted' | 'outdated' = 'settled';

  constructor(context: FilesContext, review: Review) {
    this.#context = context;
    this.#review = review;
    this.job = new Job(context, {
      step: (signal) => this.#look(signal),
      onFailure: context.onFailure,
    });
  }

  /** Writes cost nothing here unless a doubt waits for their answers. */
  hear({ type }: ToFront): void {
    if (type !== 'status' && (type !== 'writes' || this.#finding === 'settled')) return;
    this.#finding = 'outdated';
    this.job.wake();
  }

  /** As in `FilesPart`. */
  async verify(isUnheard = false): Promise<DoubtedFiles> {
    const { catalog, clock, outbox, report, isOnline, makeRoundTrip } = this.#context;
    const signal = new AbortSource();
    const timer = new Timer(clock);
    const overdue = new Promise<never>((_, reject) => {
      timer.set(VERIFY_MS, () => reject(new Error(NO_ANSWER)));
    });
    /** Whether the earlier answers of this connection still count. */
    let isAlive = false;
    /** Resolves with whether the server has answered. */
    const ask = async (): Promise<boolean> => {
      await catalog.loaded();
      const hasFiles = this.#review.own().length > 0;
      if (hasFiles && isUnheard) throw new Error(NO_ANSWER);
      isAlive = !hasFiles || (isOnline() && (await makeRoundTrip()));
      throwIfAborted(signal);
      await this.#settle(signal);
      if (!isOnline()) return false;
      await this.#review.confirmOwn(signal);
      return isAlive;
    };
    let doubt: keyof DoubtedFiles | undefined;
    try {
      if (!(await Promise.race([ask(), overdue]))) doubt = 'unchecked';
    } catch (error) {
      signal.abort(error);
      // Many apps end the login before they sign out, and that is no sign of a restore.
      doubt = isOnline() && statusOf(error) !== 401 ? 'unverified' : 'unchecked';
      const reason = `it is unknown whether the server still has the user's files: ${messageOf(error)}`;
      report(new RoomError({ errorName: 'Unavailable', reason }));
    } finally {
      timer.clear();
    }
    if (await hasResentWrites(outbox)) doubt = 'unverified';
    if (doubt === undefined) return {};
    await catalog.reload();
    return { [doubt]: countRooms(isAlive ? this.#review.unconfirmedOwn() : this.#review.own()) };
  }

  async #look(signal: AbortSignalLike): Promise<number | undefined> {
    const hasNews = this.#finding === 'outdated';
    this.#finding = 'doubted';
    if (!(await this.#settle(signal))) return hasNews ? LOOK_MS : undefined;
    if (this.#finding === 'doubted') this.#finding = 'settled';
    return undefined;
  }

  /** Resolves with whether no doubt is left. */
  async #settle(signal: AbortSignalLike): Promise<boolean> {
    const { catalog, outbox, isOnline } = this.#context;
    const head = await outbox.transact('read', readHead);
    if (!head?.resent) return true;
    // The app may resend a refused write, and only then does the server ask for its files.
    if (head.pending > 0 || head.refused > 0 || head.hasLoss) return false;
    await catalog.reload();
    if (!isOnline()) return false;
    await this.#review.confirmAllOwn(signal);
    return outbox.transact('relaxed', async (transaction) => {
      const present = await readHead(transaction);
      if (!present || present.resent !== head.resent) return false;
      writeHead(transaction, { ...present, resent: undefined });
      return true;
    });
  }
}
