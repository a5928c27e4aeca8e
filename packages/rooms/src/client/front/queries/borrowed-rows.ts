/**
 * A list that the server has not answered shows the rows of other answers. When one of those lets go of a row, as when a window
 * pushes it out, the row stays here until the list has its own answer.
 */
import { QUERY_ROWS_MAX } from '../../../queries/selection.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { Version } from './search.ts';

export interface Borrowed extends Version {
  /** No view can take back a borrowed row, so one that is under a view is kept only offline. */
  readonly hasView: boolean;
}

export class BorrowedRows {
  /** By key. */
  readonly all = new Map<string, Borrowed>();

  add(key: string, version: Borrowed): void {
    if (this.all.size < QUERY_ROWS_MAX && version.rank >= (this.all.get(key)?.rank ?? -1))
      this.all.set(key, version);
  }

  /** Keeps the prediction of an accepted write. */
  patch(key: string, { row, rank }: Version): void {
    const before = this.all.get(key);
    if (before && before.rank < rank) this.all.set(key, { ...before, row, rank });
  }

  /** Lets go of the rows that no list awaits, and adds their keys to `released`. */
  prune(isOnline: boolean, isAwaited: (row: CopiedRecord) => boolean, released: Set<string>): void {
    for (const [key, { row, hasView }] of this.all) {
      if (row && !(hasView && isOnline) && isAwaited(row)) continue;
      this.all.delete(key);
      released.add(key);
    }
  }
}
