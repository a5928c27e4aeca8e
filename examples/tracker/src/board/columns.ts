/** Keeps the issues sorted. It follows the keys that change, so a move does not sort or render the others again. */
import type { Rows, Store } from 'odradek/app';
import { rankBetween } from '../../shared/ranks.ts';
import { asIssue, type Issue, type Status } from '../../shared/topics.ts';

export interface Entry {
  readonly id: string;
  readonly issue: Issue;
  readonly isPending: boolean;
}
type Lists = Record<Status | 'archive', readonly Entry[]>;

/** With more changes at once, sorting anew is faster. */
const SINGLE_CHANGES_MAX = 100;

const emptyLists = (): Record<keyof Lists, Entry[]> => ({
  backlog: [],
  todo: [],
  doing: [],
  done: [],
  archive: [],
});
const listOf = ({ issue }: Entry): keyof Lists => (issue.isArchived ? 'archive' : issue.status);
const isAbove = (one: Entry, other: Entry): boolean =>
  one.issue.rank === other.issue.rank ? one.id < other.id : one.issue.rank < other.issue.rank;

/** Where the entry is in a sorted list, or would be. */
export function indexIn(list: readonly Entry[], entry: Entry): number {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isAbove(list[middle]!, entry)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class Columns implements Store<Lists> {
  readonly #rows: Rows<Issue | number>;
  readonly #entries = new Map<string, Entry>();
  readonly #listeners = new Set<() => void>();
  #lists: Lists = emptyLists();

  constructor(rows: Rows<Issue | number>) {
    this.#rows = rows;
  }

  readonly getSnapshot = (): Lists => this.#lists;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  get isReady(): boolean {
    return this.#rows.getLoading().isReady;
  }

  /** Returns the function that stops it. */
  follow(): () => void {
    this.#update([...this.#entries.keys(), ...this.#rows.getSnapshot().rows.keys()]);
    return this.#rows.onChange((ids) => this.#update(ids));
  }

  get(id: string): Entry | undefined {
    return this.#entries.get(id);
  }

  /** The rank for the gap above an index. */
  rankAt(status: Status, index: number): string {
    const list = this.#lists[status];
    return rankBetween(list[index - 1]?.issue.rank, list[index]?.issue.rank);
  }

  #update(ids: readonly string[]): void {
    this.#lists = ids.length > SINGLE_CHANGES_MAX ? this.#sorted(ids) : this.#patched(ids);
    for (const listener of this.#listeners) listener();
  }

  #sorted(ids: readonly string[]): Lists {
    const lists = emptyLists();
    for (const id of ids) this.#read(id);
    for (const entry of this.#entries.values()) lists[listOf(entry)].push(entry);
    for (const list of Object.values(lists))
      list.sort((one, other) => (isAbove(one, other) ? -1 : 1));
    return lists;
  }

  #patched(ids: readonly string[]): Lists {
    const lists = { ...this.#lists };
    function splice(at: Entry, removed: number, ...added: Entry[]): void {
      const list = lists[listOf(at)];
      lists[listOf(at)] = list.toSpliced(indexIn(list, at), removed, ...added);
    }
    for (const id of ids) {
      const [before, after] = [this.get(id), this.#read(id)];
      if (before) splice(before, 1);
      if (after) splice(after, 0, after);
    }
    return lists;
  }

  #read(id: string): Entry | undefined {
    const row = this.#rows.get(id);
    const issue = asIssue(row?.value);
    if (row && issue) this.#entries.set(id, { id, issue, isPending: row.isPending });
    else this.#entries.delete(id);
    return this.get(id);
  }
}
