/**
 * The tabs of a bus may want different topics mirrored, for example because they run different versions of the
 * application. Each tab publishes its wishes in the name of a Web Lock that it holds. So the wishes last exactly as long
 * as the tab, also if it freezes or crashes, and a new leader can read them without asking anybody.
 */
import { tabNames } from '../tabs/control.ts';
import type { MirrorSelection } from './selection.ts';

/** A lock's name continues with the id of the lock, a space, and the selections as JSON. */
export const wishLockPrefix = (name: string): string => `${tabNames(name).wishes}/`;

/** The wishes of one tab. A tab without wishes holds a lock too, which tells it from a tab of an earlier version. */
export class OwnWishes {
  readonly #name: string;
  readonly #selections = new Set<MirrorSelection>();
  /** Each function releases one lock. The last lock has the present wishes. */
  readonly #releases: (() => void)[] = [];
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
    const earlier = [...this.#releases];
    const held = new Promise<void>((release) => this.#releases.push(release));
    const lock = `${wishLockPrefix(this.#name)}${crypto.randomUUID()} ${JSON.stringify(this.selections)}`;
    navigator.locks
      .request(lock, () => {
        // Only now, so that a topic which is in both locks is wanted at every moment.
        for (const release of earlier) release();
        this.#releases.splice(0, this.#releases.indexOf(earlier.at(-1)!) + 1);
        const channel = new BroadcastChannel(tabNames(this.#name).wishes);
        channel.postMessage('changed');
        channel.close();
        return held;
      })
      .catch(() => {});
  }

  close(): void {
    this.#isClosed = true;
    this.#selections.clear();
    for (const release of this.#releases.splice(0)) release();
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
