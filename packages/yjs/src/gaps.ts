/** Yjs holds back, without a word, each change that depends on one which the document lacks. */
import type { Clock, TimerHandle } from '@odradek/ports';
import * as Y from 'yjs';

/** After a restore, the pages that have the missing changes reconnect within half a minute. */
const REPORT_AFTER_MS = 60_000;

export const hasGaps = ({ store }: Y.Doc): boolean =>
  store.pendingStructs !== null || store.pendingDs !== null;

/** Names each gap by the place where it begins. */
function gapsOf({ store }: Y.Doc): string[] {
  const inserters = store.pendingStructs?.missing.keys() ?? [];
  const deleted = store.pendingDs ? Y.decodeUpdateV2(store.pendingDs).ds.clients.keys() : [];
  return [...inserters, ...deleted].map((client) => `${client}:${Y.getState(store, client)}`);
}

/** Tells of a gap that stays. It tells again only after the document has been whole. */
export class GapWatch {
  readonly #doc: Y.Doc;
  readonly #clock: Clock;
  readonly #onLasting: () => void;
  #timer: TimerHandle | undefined;
  #hasTold = false;

  constructor(doc: Y.Doc, clock: Clock, onLasting: () => void) {
    this.#doc = doc;
    this.#clock = clock;
    this.#onLasting = onLasting;
  }

  /** Only the time counts in which the document `isLive`, and so would get the missing changes. */
  check(isLive: boolean): void {
    const isWhole = !hasGaps(this.#doc);
    if (isWhole) this.#hasTold = false;
    if (isLive && !isWhole && !this.#hasTold) this.#timer ??= this.#wait();
    else if (this.#timer !== undefined) {
      this.#clock.clearTimeout(this.#timer);
      this.#timer = undefined;
    }
  }

  #wait(): TimerHandle {
    const before = new Set(gapsOf(this.#doc));
    return this.#clock.setTimeout(() => {
      this.#timer = undefined;
      this.#hasTold = gapsOf(this.#doc).some((gap) => before.has(gap));
      if (this.#hasTold) this.#onLasting();
      else this.check(true);
    }, REPORT_AFTER_MS);
  }
}
