/** Knows whose view a live query applies. Until the answer has that view, it sees to it that the page's copy is judged. */
import type { User } from '../../../app/rules.ts';
import type { Selection } from '../../../queries/selection.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import { isIndexed } from '../../log/select-rows.ts';
import type { Attempt, ReadParts } from '../room-read.ts';
import type { Answer } from './answer.ts';
import { viewFor } from './create-answer.ts';
import type { PageCopy } from './page-copy.ts';
import type { Persistence } from './persistence.ts';
import type { QueryHoldings } from './query-holdings.ts';
import type { Query } from './query-names.ts';
import type { QuerySender } from './query-sender.ts';
import { stampOf } from './user-stamp.ts';

/** A wait for the partition would outlive a request that is cancelled. */
export const BUILD_POLL_MS = 100;

/** What a live query shares with the objects that do parts of its work. */
export interface QueryParts {
  readonly parts: ReadParts;
  readonly query: Query;
  readonly sender: QuerySender;
  readonly copy: PageCopy;
  readonly persistence: Persistence;
  readonly holdings: QueryHoldings;
}

export interface ViewerOwner {
  readonly answer: Answer;
  /** Whether the page shows a copy for which there is no answer yet. */
  readonly hasWaitingCopy: boolean;
  /** Makes it one of the room's queries. */
  enlist(store: RoomStore): void;
}

export class QueryViewer {
  /** The user of the answer's view, or of the copy that waits for its answer. */
  user: User | undefined;
  readonly #parts: ReadParts;
  readonly #query: Query;
  readonly #sender: QuerySender;
  readonly #copy: PageCopy;
  readonly #persistence: Persistence;
  readonly #holdings: QueryHoldings;
  readonly #owner: ViewerOwner;

  constructor(
    { parts, query, sender, copy, persistence, holdings }: QueryParts,
    owner: ViewerOwner,
  ) {
    this.#parts = parts;
    this.#query = query;
    this.#sender = sender;
    this.#copy = copy;
    this.#persistence = persistence;
    this.#holdings = holdings;
    this.#owner = owner;
  }

  async presentView(): Promise<View> {
    const { page } = this.#parts.membership;
    return viewFor(page.services, await page.user(), this.#sender, this.#query.selection!);
  }

  /** Lets the pass go on with the view that follows the last recheck. */
  async heedRechecks(attempt: Attempt): Promise<void> {
    const { page } = this.#parts.membership;
    const sender = this.#sender;
    for (let rechecks; (rechecks = sender.unheededRechecks) > 0;) {
      await this.judgeCopy(attempt);
      const user = await page.user();
      attempt.check();
      if (rechecks !== sender.unheededRechecks) continue;
      // The former view has judged the rows that are at hand, so the answer has to let go of them.
      this.#holdings.page!.settle();
      this.#owner.answer.flush?.();
      attempt.check();
      this.#persistence.replaceView(viewFor(page.services, user, sender, this.#query.selection!));
      this.user = user;
      sender.unheededRechecks -= rechecks;
    }
  }

  /** The time that `authenticate` and the `read` rule take does not count. */
  async judgeCopy(attempt: Attempt): Promise<void> {
    const { membership } = this.#parts;
    const user = await membership.page.user();
    const stamp = stampOf(membership.page.services, user);
    await attempt.until(() => membership.state === 'granted');
    attempt.check();
    this.#copy.judge(stamp, this.#holdings.ancestry !== undefined);
    this.#watchParents(attempt, user);
    if (this.#sender.isSuspect) this.#copy.setDeadline();
  }

  /** Resolves with a reason if the index will not work. */
  async waitForIndex(attempt: Attempt, selection: Selection): Promise<string | undefined> {
    const { membership, partition } = this.#parts;
    let problem: string | undefined;
    const isOver = (): Promise<boolean> =>
      attempt.step(async () => {
        problem = partition.whyUnstable(selection);
        return problem !== undefined || isIndexed(partition, membership.room, selection);
      });
    if (await isOver()) return problem;
    if (this.#query.isViewed) {
      const user = await membership.page.user();
      // Only the parents' fields that a rule has read are watched (parent-fields.ts). The audit runs the rule on the copy.
      if (this.#watchParents(attempt, user)) {
        this.#copy.suspect();
        this.#copy.setDeadline();
      }
    }
    do await attempt.until(() => false, BUILD_POLL_MS);
    while (!(await isOver()));
    return problem;
  }

  /** Lets a copy of children hear of its parents before it has an answer. Returns whether this is such a copy. */
  #watchParents(attempt: Attempt, user: User): boolean {
    attempt.check();
    if (!this.#owner.hasWaitingCopy || this.#holdings.ancestry === undefined) return false;
    this.user = user;
    this.#parts.partition.peek((store) => this.#owner.enlist(store));
    attempt.check();
    return true;
  }
}
