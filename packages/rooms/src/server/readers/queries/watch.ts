/**
 * A *watch* follows a whole table, but gets none of its rows. It ends when its user loses anything of a row, and the page
 * then checks its stored copies (client/session/view-watches.ts). What it tells depends only on rows as the user sees them.
 */
import { headerText } from '../../../records/changes.ts';
import { VIEW_HEADER } from '../../../records/keys.ts';
import { fieldsOf } from '../../../records/patch.ts';
import type { View } from '../../admission/views.ts';
import type { Answer, RowChange } from './answer.ts';
import type { AncestorNews } from './child-queries.ts';
import { NO_ANSWER } from './create-answer.ts';
import { LiveQuery } from './live-query.ts';
import type { Member } from './page-queries.ts';
import type { QueryState } from './query-state.ts';

/** It starts, sleeps and wakes like any live query. */
export class Watch extends LiveQuery {
  override onAncestorsChange(news: AncestorNews): void {
    // A stored copy may have a former child. Without its user, the watch also gets the news of parents that were never shown.
    if (news.hidden.size > 0 && this.hasView) this.tellLoss();
  }

  /** The client has opened it by itself, and it reads nothing. */
  override usage(): undefined {
    return undefined;
  }

  /** The page has no rows of it, so it is not treated as a whole table. */
  protected override kindOf(): Member['kind'] {
    return 'range';
  }

  protected override createAnswer(): Answer {
    return { ...NO_ANSWER, ranges: this.selection!.ranges };
  }

  protected override onViewInDoubt(): void {
    this.tellLoss();
  }

  protected override applyChange(change: RowChange, state: QueryState): void {
    if (this.isViewed && 'view' in state && isLoss(state.view, change)) this.tellLoss();
  }

  private tellLoss(): void {
    const { id, membership } = this.parts;
    membership.page.output.send({ type: 'done', id, hasOlder: false });
    this.endDuringDelivery();
  }
}

/** Whether the change takes a row or a field from the user. A deletion counts, because it must look like a row that is hidden. */
function isLoss(view: View, { before, after }: RowChange): boolean {
  const earlier = before && view(before);
  if (!earlier?.value) return false;
  const later = after && view(after);
  if (!later?.value) return true;
  if (headerText(later, VIEW_HEADER) === undefined) return false;
  try {
    const shown = fieldsOf(later.value);
    return [...fieldsOf(earlier.value).keys()].some((name) => !shown.has(name));
  } catch {
    // The earlier value was no JSON object.
    return true;
  }
}
