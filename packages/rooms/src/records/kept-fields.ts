/**
 * A tab of 0.3.0 keeps showing a row when it gets that row in a later version than it knows. So it would keep the fields that a view
 * has begun to hide, and has to be emptied first. The server does that if the tab has the socket, and otherwise the later session does.
 */
import { versionOf } from '@odradek/client/versions';
import { headerText } from './changes.ts';
import { VIEW_HEADER } from './keys.ts';
import type { Content } from './room-record.ts';

export interface KeptFieldsOptions {
  /** With more, any key counts. */
  readonly keysMax: number;
  /** The table's latest version, if it is known. Rows of that version need no note. */
  readonly latest?: number;
  /** Shortens the keys that are noted. */
  readonly idOf?: (key: string) => unknown;
}

/** What such a tab may keep of some rows. */
export class KeptFields {
  /** Whether the tab may have rows that have not come through `admits`. */
  hasOthers = false;
  readonly #options: KeptFieldsOptions;
  /** By key, the earliest version that the tab has got since it was empty. Undefined if they are too many. */
  #versions: Map<unknown, number> | undefined = new Map();

  constructor(options: KeptFieldsOptions) {
    this.#options = options;
  }

  /**
   * Takes the rows that the tab is about to get. If it returns false, the tab has to be emptied instead.
   *
   * @param hasShown - false for a first answer. Then only `hasOthers` counts, so the load that follows an emptying always gets through.
   */
  admits(rows: readonly Content[], hasShown = true): boolean {
    const { keysMax, latest = Infinity, idOf } = this.#options;
    const versions = this.#versions;
    for (const row of rows) {
      if (row.key === null || row.value === null) continue;
      const id = idOf?.(row.key) ?? row.key;
      const version = versionOf(row);
      const noted = versions ? (versions.get(id) ?? version) : 1;
      const earliest = this.hasOthers ? 1 : hasShown ? noted : version;
      if (earliest < version && headerText(row, VIEW_HEADER) !== undefined) {
        this.hasOthers = false;
        this.#versions = new Map();
        return false;
      }
      if (version < latest) versions?.set(id, Math.min(noted, version));
    }
    if (versions && versions.size > keysMax) this.#versions = undefined;
    return true;
  }
}
