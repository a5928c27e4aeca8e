/**
 * A front of 0.3.0 keeps showing a row when it gets that row in a later version than it knows, also if a view has cut
 * fields from that one. A server sees only the session's release, so a later session has to empty such a front's views itself.
 */
import { versionOf } from '@odradek/client/versions';
import { headerText } from '../../records/changes.ts';
import { VIEW_HEADER } from '../../records/keys.ts';
import type { CopiedRecord } from '../storage/format.ts';

/** With more, any key counts. */
const KEYS_MAX = 100_000;

/** What one view of such a front may keep. */
export class KeptFields {
  /** By key, the earliest version that the view has got since it was empty. Undefined if it may have any. */
  #versions: Map<string | null, number> | undefined;

  constructor(hasRows: boolean) {
    this.#versions = hasRows ? undefined : new Map();
  }

  /** Takes the records that the view is about to get. If it returns false, the view has to be emptied instead. */
  admits(records: readonly CopiedRecord[]): boolean {
    const versions = this.#versions;
    for (const record of records) {
      const version = versionOf(record);
      const earliest = versions ? (versions.get(record.key) ?? version) : 1;
      if (earliest < version && headerText(record, VIEW_HEADER) !== undefined) {
        this.#versions = new Map();
        return false;
      }
      versions?.set(record.key, Math.min(earliest, version));
    }
    if (versions && versions.size > KEYS_MAX) this.#versions = undefined;
    return true;
  }
}
