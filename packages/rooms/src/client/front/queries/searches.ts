/** The searches of the device that the queries and the predictions of one topic in one room need. */
import type { Selection } from '../../../queries/selection.ts';
import { nameOf } from '../../../queries/virtual-topic.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import { isClearlyBefore, type Reached } from '../../undone.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { AnyTopic } from '../messages.ts';
import type { Known } from './coverage.ts';
import type { Disprover } from './proofs.ts';
import { Search, type Found } from './search.ts';

const NOTHING: Found = {
  rows: /*@__PURE__*/ new Map(),
  known: [],
  proofs: { against: () => undefined },
  isPartial: true,
  marks: { lastOffset: -1, writer: '', ownSequence: 0 },
  outdated: [],
  earlier: undefined,
};

/** The device can have a later version of a row than the searched answers have had. */
function newestOffsetIn({ marks, rows }: Found): number {
  let newest = marks.lastOffset;
  for (const { row } of rows.values()) newest = Math.max(newest, row?.offset ?? -1);
  return newest;
}

export class Searches {
  readonly #room: RoomContext;
  readonly #topic: AnyTopic;
  readonly #released: Set<string>;
  readonly #onChange: () => void;
  /** By the name of their selection. */
  readonly #all = new Map<string, Search>();
  /** Preloaded answers, which count like results. Each has whether a render has taken it. */
  readonly #given = new Map<Found, { isTaken: boolean }>();
  #newProofs: Disprover[] = [];

  /** `released` gets the keys of each search that ends. */
  constructor(room: RoomContext, topic: AnyTopic, released: Set<string>, onChange: () => void) {
    this.#room = room;
    this.#topic = topic;
    this.#released = released;
    this.#onChange = onChange;
  }

  get found(): Found[] {
    return [...this.#all.values()]
      .flatMap(({ found }) => found ?? [])
      .concat(...this.#given.keys());
  }

  /** Adds a preloaded answer, until the result is called. */
  give(found: Found): () => void {
    this.#given.set(found, { isTaken: false });
    this.#onChange();
    return () => this.#takeBack(found);
  }

  /** Ends the preloaded answers from clearly before this one. */
  setAside(preloaded: Reached): void {
    for (const found of this.#given.keys())
      if (isClearlyBefore(found.reached!, preloaded)) this.#takeBack(found);
  }

  #takeBack(found: Found): void {
    this.#given.delete(found);
    for (const key of found.rows.keys()) this.#released.add(key);
    this.#onChange();
  }

  foundFor(name: string): Found | undefined {
    return this.#all.get(name)?.found;
  }

  /** Without a name, it tells of any search. A session of an earlier release cannot search. */
  isSearching(name?: string): boolean {
    const searches = name === undefined ? [...this.#all.values()] : [this.#all.get(name)];
    return (
      this.#room.wants.version !== 1 && searches.some((it) => it && (!it.found || it.isRestarted))
    );
  }

  /** `after` is as in `Search`. The result ends this use, and the rows that it has found stay until `closeUnused`. */
  use(selection: Selection, after = -Infinity): () => void {
    const name = nameOf(this.#topic.name, selection);
    const unused = this.#all.get(name);
    // Its result may be out of date.
    if (unused?.users === 0) unused.restart(after);
    const search =
      this.#all.get(name) ?? new Search(this.#room, this.#topic, selection, after, this.#onChange);
    this.#all.set(name, search);
    search.users++;
    return () => {
      if (--search.users > 0) return;
      if (search.found) this.#onChange();
      else this.#close(name, search);
    };
  }

  get hasUnused(): boolean {
    return [...this.#all.values()].some(({ users }) => users === 0);
  }

  /** Ends the searches that nobody uses, except for up to `count` that `keeps` chooses. */
  closeUnused(count: number, keeps: (selection: Selection) => boolean): void {
    for (const [name, search] of this.#all) {
      if (search.users > 0) continue;
      if (count > 0 && search.found?.rows.size && keeps(search.selection)) count--;
      else this.#close(name, search);
    }
  }

  #close(name: string, search: Search): void {
    search.wanted.release();
    this.#all.delete(name);
    for (const key of search.found?.rows.keys() ?? []) this.#released.add(key);
  }

  /**
   * Takes the results that have arrived, and adds their keys. Returns the stored rows that have turned out to be outdated.
   * A result whose offset `isAhead` of the live answers is ignored. The session searches again when it goes offline.
   */
  take(changed: Set<string>, isAhead: (offset: number) => boolean): CopiedRecord[] {
    let outdated: CopiedRecord[] = [];
    this.#newProofs = [];
    for (const search of this.#all.values()) {
      const { found, arrived } = search;
      if (arrived === undefined) continue;
      search.arrived = undefined;
      search.isRestarted = false;
      for (const key of found?.rows.keys() ?? []) this.#released.add(key);
      if (isAhead(newestOffsetIn(arrived))) {
        search.found = NOTHING;
        continue;
      }
      for (const key of arrived.rows.keys()) changed.add(key);
      outdated = outdated.concat(arrived.outdated);
      this.#newProofs.push(arrived.proofs);
      search.found = arrived;
    }
    for (const [found, given] of this.#given) {
      if (given.isTaken) continue;
      given.isTaken = true;
      for (const key of found.rows.keys()) changed.add(key);
      this.#newProofs.push(found.proofs);
    }
    return outdated;
  }

  /** The results are from before a restore, so the device is searched again. Preloaded answers count anew. */
  repeat(): void {
    for (const search of this.#all.values()) {
      for (const key of search.found?.rows.keys() ?? []) this.#released.add(key);
      search.found &&= NOTHING;
      search.arrived = undefined;
      search.restart();
    }
    for (const given of this.#given.values()) given.isTaken = false;
  }

  /** Of the results of the last `take`. */
  newProofs(): readonly Disprover[] {
    return this.#newProofs;
  }

  addKnownTo(known: Map<string, Known>): void {
    for (const [name, { found }] of this.#all)
      for (const [at, each] of (found?.known ?? []).entries()) known.set(`${at} ${name}`, each);
  }

  /** A later answer says that this row has changed, but not how. */
  onLacking(key: string): void {
    this.doubt((found) => !!found.rows.get(key)?.row);
  }

  /** From now on, the chosen results do not tell in which ranges they have all rows. */
  doubt(isChosen: (found: Found) => boolean): void {
    for (const search of this.#all.values())
      if (search.found && isChosen(search.found)) search.found = { ...search.found, known: [] };
  }
}
