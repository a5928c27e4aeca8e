/**
 * What a page shows of one query while its answer is not complete. Under a view, that *copy* is *suspect* if it may have rows
 * that are hidden by now. If the answer takes long, a suspect copy is audited (copy-audit.ts), and taken back unless it is intact.
 */
import type { TimerHandle } from '@odradek/ports';
import type { Position } from '../../../records/room-record.ts';
import type { View } from '../../admission/views.ts';
import type { ReadParts } from '../room-read.ts';
import { CopyAudit, type AuditResult, type Audited } from './copy-audit.ts';
import type { HiddenNotice } from './hidden-notice.ts';
import type { Persistence } from './persistence.ts';
import type { Query } from './query-names.ts';
import { HOLD_MS_MAX, type CopySource, type QuerySender } from './query-sender.ts';
import { isSuspect } from './user-stamp.ts';

/**
 * - nothing: the page's first load is not complete, or its copy was taken back.
 * - copy: an earlier state.
 * - exposed: the same, and a parent has since hidden rows that it may have. If the page's other answers go on without this
 *   one, the copy is taken back, so that no child outlasts its parent on the screen.
 */
type Shown = 'nothing' | 'copy' | 'exposed';

export interface CopyOwner extends Pick<Audited, 'presentView' | 'onHidden'> {
  /** Whether the answer has nothing to read. */
  readonly isAtRest: boolean;
  /** The answer has to begin again. A page that does not know views still has its copy, which only a failure takes back. */
  onCopyLost(): void;
}

interface CopyParts {
  readonly parts: ReadParts;
  readonly query: Query;
  readonly sender: QuerySender;
  readonly hiddenNotice: HiddenNotice;
  readonly persistence: Persistence;
}

export class PageCopy implements Audited {
  readonly #parts: ReadParts;
  readonly #sender: QuerySender;
  readonly #hiddenNotice: HiddenNotice;
  readonly #persistence: Persistence;
  readonly #owner: CopyOwner;
  readonly #isCount: boolean;
  #shown: Shown;
  /** The position of the copy, until the user is known. */
  #unjudged: Position | undefined;
  /** When a suspect copy is audited, unless the answer is complete by then. */
  #deadline: TimerHandle | undefined;
  /** Set under a view, if the page can list its rows. Any other page loses a suspect copy at the deadline. */
  readonly #audit: CopyAudit | undefined;

  constructor(
    { parts, query, sender, hiddenNotice, persistence }: CopyParts,
    { after, saved }: CopySource,
    owner: CopyOwner,
  ) {
    this.#parts = parts;
    this.#sender = sender;
    this.#hiddenNotice = hiddenNotice;
    this.#persistence = persistence;
    this.#owner = owner;
    this.#isCount = query.selection?.limit === 0;
    this.#shown = after || saved ? 'copy' : 'nothing';
    this.#unjudged = after;
    if (query.isViewed && sender.wishes.views && sender.wishes.lists)
      this.#audit = new CopyAudit(parts, query.selection!, hiddenNotice, this);
  }

  /** A loop has no copy. */
  get exists(): boolean {
    return this.#shown !== 'nothing' && this.#sender.wishes.changes !== false;
  }

  get keepsRest(): boolean {
    return this.#persistence.isOn;
  }

  /** Returns the view that the answer is to use. */
  sampling(view: View): View {
    return this.#audit && this.#isCount ? this.#audit.sampling(view) : view;
  }

  takeList(listed: readonly number[] | undefined): void {
    this.#audit?.takeList(listed);
  }

  presentView(): Promise<View> {
    return this.#owner.presentView();
  }

  /** The view may have changed. */
  doubt(): void {
    this.#audit?.doubt();
    this.suspect();
  }

  suspect(): void {
    this.#sender.isSuspect = this.#sender.wishes.changes !== false;
  }

  /** Takes the stamp of the present user, and suspects a copy whose position does not rule out hidden rows. */
  judge(stamp: number, hasParents: boolean): void {
    const { membership, partition } = this.#parts;
    const position = this.#unjudged;
    this.#unjudged = undefined;
    this.#sender.stamp = stamp;
    if (position === undefined) return;
    const mayMissParents = hasParents && position.offset + 1 < partition.nextOffset;
    const doubtedMs = this.#hiddenNotice.doubtedMs(membership.room);
    if (mayMissParents || isSuspect(position, stamp, doubtedMs)) this.suspect();
  }

  /** For a suspect copy. */
  setDeadline(): void {
    const { clock } = this.#parts.membership.page.services;
    this.#deadline ??= clock.setTimeout(() => {
      // It is ready, and is about to stop waiting for a slow one.
      if (this.#owner.isAtRest)
        this.#deadline = clock.setTimeout(() => this.#onDeadline(), HOLD_MS_MAX);
      else this.#onDeadline();
    }, HOLD_MS_MAX);
  }

  /** A parent may have hidden rows of the copy. */
  expose(): void {
    this.#shown = 'exposed';
  }

  /** A rule may hide the version of a row that the page has, although it shows the present one. An audit finds that out. */
  doubtEarlierVersions(): void {
    if (this.#isCount) return;
    this.#audit?.doubt();
    if (this.#sender.isSuspect) return;
    this.suspect();
    this.setDeadline();
  }

  onHidden(offsets: readonly number[]): void {
    this.#owner.onHidden(offsets);
  }

  onAudited(result: AuditResult): void {
    // A count has no rows to remove. The end of the present pass corrects it.
    if (this.#isCount && this.#persistence.isOn) return;
    if (result !== 'intact') return this.#takeBack();
    this.#sender.isSuspect = false;
    this.#clearDeadline();
  }

  /** The page is about to show a later state of another answer. */
  onOvertaken(): void {
    if (this.#shown !== 'exposed') return;
    if (!this.#persistence.isOn) return this.#takeBack();
    this.#shown = 'copy';
    this.doubtEarlierVersions();
  }

  /** A snapshot leaves out the rows that a parent has hidden, unless the answer persists. */
  onSnapshot(): void {
    if (this.#persistence.isOn) this.onOvertaken();
    this.#shown = 'copy';
  }

  onComplete(): void {
    this.#clearDeadline();
    this.#shown = 'copy';
  }

  /** A page keeps its copy through a failure. */
  beforeFailure(): void {
    if (this.#sender.isSuspect || this.#shown === 'exposed') this.#sender.takeBack();
  }

  end(): void {
    this.#shown = 'nothing';
    this.#clearDeadline();
  }

  #onDeadline(): void {
    if (this.#audit) this.#audit.start();
    else this.#takeBack();
  }

  #takeBack(): void {
    this.#clearDeadline();
    this.#persistence.survives();
    if (!this.#isCount) this.#persistence.onListEmptied();
    if (this.#sender.wishes.views) {
      this.#sender.takeBack();
      this.#shown = 'nothing';
    }
    this.#owner.onCopyLost();
  }

  #clearDeadline(): void {
    if (this.#deadline !== undefined)
      this.#parts.membership.page.services.clock.clearTimeout(this.#deadline);
    this.#deadline = undefined;
    this.#audit?.stop();
  }
}
