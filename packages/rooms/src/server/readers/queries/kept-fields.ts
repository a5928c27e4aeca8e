/**
 * A tab of 0.3.0 keeps showing a row when it gets that row in a later version than it knows. So it would keep the fields that
 * a view has begun to hide. It lets go of a row only when no list has it, so all its lists of the table are emptied together.
 */
import { versionOf } from '@odradek/client/versions';
import { tableOf } from '../../../app/tables.ts';
import { joinName } from '../../../queries/tables.ts';
import { headerText } from '../../../records/changes.ts';
import { hashOfText } from '../../../records/digest.ts';
import { VIEW_HEADER } from '../../../records/keys.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { RoomAccess } from '../recipient.ts';
import type { ReadParts } from '../room-read.ts';

/** With more, any key counts. */
const KEYS_MAX = 1000;

export interface KeepingQuery {
  /** It has to empty its list at once, and to end. */
  onFieldsKept(): void;
}

const byRoom = /*@__PURE__*/ new WeakMap<RoomAccess, Map<string, KeptFields>>();

/** What one page may keep of one table in one room. */
export class KeptFields {
  readonly queries: Set<KeepingQuery> = new Set();
  readonly #version: number;
  /** The hashes of the keys that were sent in an earlier version. Undefined while the page may have rows from elsewhere. */
  #earlier: Set<number> | undefined;

  /** Undefined if the table has only one version. */
  static of({ membership, partition }: ReadParts, table: string): KeptFields | undefined {
    const { topic } = partition.client;
    const version = tableOf(membership.page.services.app, topic, table)?.version ?? 1;
    if (version === 1) return undefined;
    const tables = byRoom.get(membership) ?? new Map<string, KeptFields>();
    const name = joinName(topic, table);
    const kept = tables.get(name) ?? new KeptFields(version);
    byRoom.set(membership, tables.set(name, kept));
    return kept;
  }

  private constructor(version: number) {
    this.#version = version;
  }

  add(query: KeepingQuery, hasCopy: boolean): void {
    this.queries.add(query);
    if (hasCopy) this.#earlier = undefined;
  }

  /**
   * Takes the rows that a query is about to send, and returns false if it has emptied the page instead. Unless the page `hasShown`
   * an answer of that query, only rows from elsewhere count. So the load that follows always gets through.
   */
  admits(rows: readonly LogRecord[], hasShown: boolean): boolean {
    const earlier = this.#earlier;
    for (const row of rows) {
      if (row.value === null || row.key === null) continue;
      if (headerText(row, VIEW_HEADER) === undefined) {
        if (earlier && earlier.size <= KEYS_MAX && versionOf(row) < this.#version)
          earlier.add(hashOfText(row.key));
        continue;
      }
      const mayBeKept =
        earlier === undefined ||
        (hasShown && (earlier.size > KEYS_MAX || earlier.has(hashOfText(row.key))));
      if (!mayBeKept) continue;
      this.#earlier = new Set();
      for (const query of this.queries) query.onFieldsKept();
      return false;
    }
    return true;
  }
}
