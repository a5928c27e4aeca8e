/** Keeps a single read of children current between its steps, in the same way as a live query. */
import type { Ancestry } from '../../app/ancestry.ts';
import type { User } from '../../app/rules.ts';
import type { Selection } from '../../queries/selection.ts';
import type { ChangeSource } from '../log/selection-read.ts';
import { ChildQueries, type ChildRoom } from './queries/child-queries.ts';

export function childChanges(
  place: ChildRoom,
  ancestry: Ancestry,
  selection: Selection,
  user: User,
): ChangeSource {
  return ({ onChange, startAgain }) => {
    const children = new ChildQueries(place, ({ before, after }) => onChange(before, after));
    const query = { selection, viewer: user, isResumed: false };
    children.add({ ...query, doubtView: startAgain, giveUp: startAgain }, ancestry);
    const close = place.store.rows.watchChanges(place.room, (before, after) => {
      children.note(before, after);
    });
    return { settle: () => children.settle(), close };
  };
}
