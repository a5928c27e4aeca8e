/**
 * The tabs of a bus may want different topics mirrored, for example because they run different versions of the
 * application. Each tab publishes its wishes in the name of a Web Lock that it holds. So the wishes last exactly as long
 * as the tab, also if it freezes or crashes, and a new leader can read them without asking anybody.
 */
import { tabNames } from '../tabs/control.ts';
import { holdLock } from '../tabs/tab-channel.ts';
import type { MirrorSelection } from './selection.ts';

/** A lock's name continues with the id of the lock, a space, and the selections as JSON. */
export const wishLockPrefix = (name: string): string => `${tabNames(name).wishes}/`;

/** The wishes of one tab. A tab without wishes holds a lock too, which tells it from a tab of an earlier version. */
export class OwnWishes {
  readonly #name: string;
  readonly #selections = new Set<MirrorSelection>();
  /** Each holds one lock. The last lock has the present wishes. */
  readonly #holds = new Set<AbortController>();
  #isDue = false;
  #isClosed = false;

  /** @param name - the name of the bus */
  constructor(name: string, first: MirrorSelection | undefined) {
    this.#name = name;
    if (first !== undefined) this.#selections.add(copyOf(first));
    this.publish();
  }

  get selections(): readonly MirrorSelection[] {
    return [...this.#selections];
  }

  /** Returns a function that takes the wish back. */
  add(selection: MirrorSelection): () => void {
    const own = copyOf(selection);
    this.#selections.add(own);
    this.#publishSoon();
    return () => {
      if (this.#selections.delete(own)) this.#publishSoon();
    };
  }

  /** Call this after the page was suspended, because WebKit takes the locks from such a page. */
  publish(): void {
    if (this.#isClosed) return;
    const [earlier, own] = [[...this.#holds], new AbortController()];
    const lock = `${wishLockPrefix(this.#name)}${crypto.randomUUID()} ${JSON.stringify(this.selections)}`;
    const announce = (): void => {
      // Only now, so that a topic which is in both locks is wanted at every moment.
      for (const hold of earlier) if (this.#holds.delete(hold)) hold.abort();
      const channel = new BroadcastChannel(tabNames(this.#name).wishes);
      channel.postMessage('changed');
      channel.close();
    };
    this.#holds.add(own);
    holdLock(lock, own.signal).then(announce, () => {});
  }

  close(): void {
    this.#isClosed = true;
    this.#selections.clear();
    for (const hold of this.#holds) hold.abort();
  }

  /** A page that renders may change many wishes at once. */
  #publishSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    queueMicrotask(() => {
      this.#isDue = false;
      this.publish();
    });
  }
}

const copyOf = ({ topics, windowMs }: MirrorSelection): MirrorSelection => ({
  topics: [...topics],
  ...(windowMs !== undefined && { windowMs }),
});
