/** Reads which topics the open tabs of a bus want mirrored (wishes.ts), and reports changes. */
import { Listeners } from '../listeners.ts';
import { tabNames } from '../tabs/control.ts';
import type { MirrorSelection } from './selection.ts';
import { wishLockPrefix } from './wishes.ts';

/** What a mirror has to copy. */
export interface Wishes {
  readonly selections: readonly MirrorSelection[];
  /** Whether a tab of an earlier version is open, which does not publish its wishes. */
  readonly isIncomplete: boolean;
  /** Calls `listener` after each change. Returns a function that removes the listener. */
  subscribe(listener: () => void): () => void;
}

export class AllWishes implements Wishes {
  selections: readonly MirrorSelection[] = [];
  isIncomplete = false;
  readonly #name: string;
  readonly #channel: BroadcastChannel;
  readonly #listeners = new Listeners();
  readonly subscribe = this.#listeners.add;
  readonly #closing = new AbortController();
  /** The names of the locks whose release is awaited. */
  readonly #watched = new Set<string>();

  /** @param name - the name of the bus */
  constructor(name: string) {
    this.#name = name;
    this.#channel = new BroadcastChannel(tabNames(name).wishes);
    this.#channel.addEventListener('message', () => void this.refresh());
  }

  /** Resolves when all wishes that were published before the call are known. */
  async refresh(): Promise<void> {
    // A page that is being suspended gets no answer. It keeps what it knows.
    const { held } = await navigator.locks.query().catch((): LockManagerSnapshot => ({}));
    if (held === undefined || this.#closing.signal.aborted) return;
    // The shared locks are those of `#watch`.
    const locksWith = (prefix: string): LockInfo[] =>
      held.filter(({ name, mode }) => mode === 'exclusive' && name!.startsWith(prefix));
    const wishes = locksWith(wishLockPrefix(this.#name));
    const silent = locksWith(tabNames(this.#name).presence('')).filter(
      (tab) => !wishes.some(({ clientId }) => clientId === tab.clientId),
    );
    for (const { name } of [...wishes, ...silent]) this.#watch(name!);
    const texts = wishes.map(({ name }) => name!.slice(wishLockPrefix(this.#name).length));
    const selections = [...new Set(texts.flatMap(selectionsIn))].sort();
    const isIncomplete = silent.length > 0;
    const known = this.selections.map((each) => JSON.stringify(each));
    if (isIncomplete === this.isIncomplete && selections.join() === known.join()) return;
    this.selections = selections.map((each) => JSON.parse(each) as MirrorSelection);
    this.isIncomplete = isIncomplete;
    this.#listeners.call();
  }

  close(): void {
    this.#closing.abort();
    this.#channel.close();
  }

  #watch(lock: string): void {
    if (this.#watched.has(lock)) return;
    this.#watched.add(lock);
    navigator.locks
      .request(lock, { mode: 'shared', signal: this.#closing.signal }, () => void this.refresh())
      .catch(() => {})
      .finally(() => this.#watched.delete(lock));
  }
}

/** Returns each selection of a lock as JSON. A lock of another bus, whose name begins in the same way, has none. */
function selectionsIn(text: string): string[] {
  const json = /^[\w-]+ (\[.*\])$/s.exec(text)?.[1] ?? '[]';
  return (JSON.parse(json) as readonly MirrorSelection[]).map((each) => JSON.stringify(each));
}

/** The problem of a bus whose broker belongs to a cluster, if one of its tabs wants a copy all the same. */
export const unmetWishes = ({ selections }: Wishes): readonly string[] =>
  selections.some(({ topics }) => topics.length > 0)
    ? ['a member of a cluster cannot mirror topics, so `bus.mirror` has no effect']
    : [];
