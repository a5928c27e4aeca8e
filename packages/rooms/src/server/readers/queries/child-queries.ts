/**
 * The live queries of one room whose rows have parents. Changes wait here until their batch has ended (family-batch.ts).
 * Whoever is about to read the store for such a query, or to end a moment, calls `settle` first.
 */
import type { Ancestry } from '../../../app/ancestry.ts';
import type { User } from '../../../app/rules.ts';
import { IndexedField } from '../../../queries/indexed-field.ts';
import type { Selection } from '../../../queries/selection.ts';
import { splitName, tableOfKey } from '../../../queries/tables.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { StoredRow } from '../../../store/state/row-format.ts';
import { rangesOfChildren } from '../../admission/parent-rows.ts';
import { viewOf } from '../../admission/views.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import type { Services } from '../../services.ts';
import { Later } from '../../waiting.ts';
import { AncestorEffect, isShownAlike } from '../ancestor-effect.ts';
import { FamilyBatch, type AncestorChange, type PinnedChange } from '../family-batch.ts';

/** What one batch has done to the ancestors that a query's user has seen so far. The sets have stored keys. */
export interface AncestorNews {
  /** Those that are hidden or deleted now. */
  readonly hidden: Set<string>;
  /** Those that the user still sees, and of which a rule reads something else now. */
  readonly changed: Set<string>;
}

export interface ChildQuery {
  readonly selection: Selection | undefined;
  /**
   * The user of its view. With 'unknown' it has yet to ask for its user, and wants all that may concern it. Undefined while it
   * has no answer, and its page no copy.
   */
  readonly viewer: User | 'unknown' | undefined;
  /** Whether an earlier process has read its rows. */
  readonly isResumed: boolean;
  /** Makes it read all its rows again, if the children of a parent cannot be passed on one by one. */
  doubtView(): void;
  /**
   * Follows the changes of a batch. Without `mayHideRows`, the user sees all present rows as before. The news can then still
   * concern an earlier version of a row, which a page that is behind may have.
   */
  onAncestorsChange?(news: AncestorNews, mayHideRows: boolean): void;
  giveUp(error: unknown): void;
}

/** `affected` is set if only a parent has changed, and has the queries for which that can matter. */
export type Deliver = (change: PinnedChange, affected?: ReadonlySet<unknown>) => void;

interface ChildTable {
  readonly ancestry: Ancestry;
  readonly queries: Set<ChildQuery>;
}

export interface ChildRoom {
  readonly services: Services;
  readonly partition: FollowedPartition;
  readonly store: RoomStore;
  readonly room: string;
}

export class ChildQueries {
  readonly #place: ChildRoom;
  readonly #deliver: Deliver;
  readonly #tables = new Map<string, ChildTable>();
  readonly #settleSoon = new Later(() => this.settle()).request;
  #batch: FamilyBatch | undefined;

  constructor(place: ChildRoom, deliver: Deliver) {
    this.#place = place;
    this.#deliver = deliver;
  }

  /** Returns a function that removes the query. */
  add(query: ChildQuery, ancestry: Ancestry): () => void {
    const { table } = ancestry[0]!;
    const { queries } = this.#tables.get(table) ?? { queries: new Set<ChildQuery>() };
    this.#tables.set(table, { ancestry, queries: queries.add(query) });
    return () => {
      if (queries.delete(query) && queries.size === 0) this.#tables.delete(table);
    };
  }

  /** Takes each change of the room. Returns true if it is a child's, which is delivered later. */
  note(before: StoredRow | undefined, after: StoredRow | undefined): boolean {
    const table = tableOfKey((before ?? after)!.record.key);
    for (const { ancestry } of this.#tables.values())
      if (ancestry.some((generation) => generation.table === table)) {
        this.#batch ??= new FamilyBatch(this.#place.store, this.#place.room);
        this.#batch.add(before, after);
        this.#settleSoon();
        return this.#tables.has(table);
      }
    return false;
  }

  /** Delivers the changes that wait. */
  settle(): void {
    const batch = this.#batch;
    if (batch === undefined) return;
    this.#batch = undefined;
    const tables = [...this.#tables.values()];
    try {
      for (const table of tables) this.#settleTable(batch, table);
    } catch (error) {
      for (const query of tables.flatMap(({ queries }) => [...queries])) query.giveUp(error);
      // This makes the server build a damaged store again.
      this.#place.partition.ask(() => Promise.reject(error)).catch(() => {});
    }
  }

  #settleTable(batch: FamilyBatch, { ancestry, queries }: ChildTable): void {
    const written = batch.ownChanges(ancestry);
    for (const change of written) this.#deliver(change);
    const { services, room } = this.#place;
    const affected = new Set<ChildQuery>();
    const allNews = new Map<ChildQuery, AncestorNews>();
    const ancestors = batch.ancestorChanges(ancestry).filter((change) => {
      const effect = new AncestorEffect(services, room, ancestry, change);
      const maySelect = selectsBelow(ancestry, change);
      let isNeeded = false;
      for (const query of queries) {
        const { viewer } = query;
        if (viewer === undefined || !maySelect(query.selection!)) continue;
        if (viewer !== 'unknown' && !effect.reaches(viewer, query.isResumed)) continue;
        affected.add(query);
        isNeeded = true;
        if (viewer !== 'unknown' && !effect.wasShown(viewer)) continue;
        const news = allNews.get(query) ?? { hidden: new Set(), changed: new Set() };
        allNews.set(query, news);
        if (viewer !== 'unknown' && effect.staysShown(viewer)) news.changed.add(change.key);
        else news.hidden.add(change.key);
      }
      return isNeeded;
    });
    if (ancestors.length === 0) return;
    const children = batch.childrenBelow(ancestry, ancestors);
    if (children === undefined) for (const query of affected) query.doubtView();
    else for (const change of children) this.#deliver(change, affected);
    const mayAllDiffer =
      children === undefined || written.some(({ key }) => batch.wasBelow(ancestry, key, ancestors));
    const areAlike = new Map<User, boolean>();
    const showsAlike = ({ viewer }: ChildQuery): boolean => {
      if (mayAllDiffer || viewer === undefined || viewer === 'unknown') return false;
      if (!areAlike.has(viewer))
        areAlike.set(viewer, this.#areShownAlike(ancestry, children, viewer));
      return areAlike.get(viewer)!;
    };
    // A hidden parent counts also without children, because a page that is behind may still have former ones.
    for (const [query, news] of allNews)
      query.onAncestorsChange?.(news, news.hidden.size > 0 || !showsAlike(query));
  }

  #areShownAlike(ancestry: Ancestry, children: readonly PinnedChange[], user: User): boolean {
    const { services, room } = this.#place;
    const [topic, table] = splitName(ancestry[0]!.described.name);
    const view = viewOf(services, user, room, topic, table)!;
    return children.every((change) => isShownAlike(view, change));
  }
}

/** A query for the children of certain parents is not concerned with other parents. */
function selectsBelow(
  ancestry: Ancestry,
  { key, level }: AncestorChange,
): (selection: Selection) => boolean {
  const { described, link } = ancestry[0]!;
  const { field } = link!;
  const { isConverted } = IndexedField.of(described.value, field);
  const own = rangesOfChildren(key);
  return ({ fields, indexing, ranges }) =>
    level > 1 ||
    fields[0] !== field ||
    indexing === 'cut' ||
    // A page without the schema selects by the stored value, which need not be the parent's key.
    (isConverted && indexing !== 'output') ||
    ranges.some(([from, to]) => own.some(([first, end]) => from < end && first < to));
}
