/**
 * A *watch* follows a whole table, but gets none of its rows. It ends when its user loses anything of a row, and the page
 * then checks its stored copies (client/session/view-watches.ts). What it tells depends only on rows as the user sees them.
 */
import type { Selection } from '../../../queries/selection.ts';
import { headerText } from '../../../records/changes.ts';
import { VIEW_HEADER } from '../../../records/keys.ts';
import { fieldsOf } from '../../../records/patch.ts';
import type { View } from '../../admission/views.ts';
import type { Answer, RowChange } from './answer.ts';
import { NO_ANSWER } from './create-answer.ts';

export const watchAnswerOf = ({ ranges }: Selection): Answer => ({ ...NO_ANSWER, ranges });

/** Whether the change takes a row or a field from the user. A deletion counts, because it must look like a row that is hidden. */
export function isLoss(view: View, { before, after }: RowChange): boolean {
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
