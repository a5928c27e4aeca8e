/** A tab of 0.3.0 lets go of a row only when no list has it. So if it may keep a hidden field, all its lists of the table are emptied together. */
import { tableOf } from '../../../app/tables.ts';
import { joinName } from '../../../queries/tables.ts';
import { hashOfText } from '../../../records/digest.ts';
import { KeptFields } from '../../../records/kept-fields.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { RoomAccess } from '../recipient.ts';
import type { ReadParts } from '../room-read.ts';

const KEYS_MAX = 1000;

export interface KeepingQuery {
  /** It has to empty its list at once, and to end. */
  onFieldsKept(): void;
}

const byRoom = /*@__PURE__*/ new WeakMap<RoomAccess, Map<string, KeepingQueries>>();

/** The queries of one page for one table in one room. */
export class KeepingQueries {
  readonly queries: Set<KeepingQuery> = new Set();
  readonly #kept: KeptFields;

  /** Undefined if the table has only one version. */
  static of({ membership, partition }: ReadParts, table: string): KeepingQueries | undefined {
    const { topic } = partition.client;
    const version = tableOf(membership.page.services.app, topic, table)?.version ?? 1;
    if (version === 1) return undefined;
    const tables = byRoom.get(membership) ?? new Map<string, KeepingQueries>();
    const name = joinName(topic, table);
    const keeping = tables.get(name) ?? new KeepingQueries(version);
    byRoom.set(membership, tables.set(name, keeping));
    return keeping;
  }

  private constructor(latest: number) {
    this.#kept = new KeptFields({ keysMax: KEYS_MAX, latest, idOf: hashOfText });
  }

  add(query: KeepingQuery, hasCopy: boolean): void {
    this.queries.add(query);
    this.#kept.hasOthers ||= hasCopy;
  }

  /** As in `KeptFields`. It returns false if it has emptied the page. */
  admits(rows: readonly LogRecord[], hasShown: boolean): boolean {
    if (this.#kept.admits(rows, hasShown)) return true;
    for (const query of this.queries) query.onFieldsKept();
    return false;
  }
}
