/**
 * The presence and the signals of others on their way to a page. A page that keeps up gets the bytes of each round. For
 * one that is slow, or whose right is in doubt, the news are gathered further and encoded later.
 */
import type { FromPage, MessageOf } from '../../wire/messages.ts';
import type { Audience, Part, Watcher } from '../presence/audience.ts';
import { MEMBERS_PER_MESSAGE, News, membersMessage, type SignalBudget } from '../presence/news.ts';
import { SmallMap } from '../small-map.ts';
import { COSTS } from '../users/accounts.ts';
import type { Membership } from './membership.ts';
import { drop } from './page-presence.ts';
import type { Page } from './page.ts';
import type { SavedPresence } from './saved-page.ts';

/** Of the signals of all rooms that wait for one page. */
const WAITING_BYTES_MAX = 512 * 1024;

export class PageWatches implements SignalBudget {
  freeBytes = WAITING_BYTES_MAX;
  readonly #page: Page;
  readonly #watches = new SmallMap<string, Watch>();

  constructor(page: Page) {
    this.#page = page;
  }

  get isBusy(): boolean {
    return this.#watches.values().some((watch) => watch.isBusy);
  }

  save(room: string): SavedPresence {
    const watch = this.#watches.get(room);
    return watch === undefined ? {} : { knownMembers: watch.audience.members.size };
  }

  /** After all pages have resumed their states. No member can be new then, so the number tells whether one has gone. */
  resume(membership: Membership, knownMembers: number): void {
    this.#add(membership, knownMembers);
  }

  watch({ room, isOn }: MessageOf<FromPage, 'watch'>, membership: Membership | undefined): void {
    this.#remove(room);
    if (!isOn || !membership?.acceptsRequests) return;
    const problem = this.#page.account.whyFull(COSTS.watch);
    if (problem === undefined) this.#add(membership, undefined);
    else drop(this.#page, room, 'presence', 'TooLarge', problem);
  }

  /** To be called when the state of a membership has changed. */
  update({ room, state }: Membership): void {
    if (state !== 'granted') this.#remove(room);
  }

  #add(membership: Membership, knownMembers: number | undefined): void {
    const audience = this.#page.services.presence.audienceOf(membership.room);
    const watch = new Watch(membership, audience, this);
    this.#watches.set(membership.room, watch);
    this.#page.account.heldBytes += COSTS.watch;
    audience.watch(watch, knownMembers === audience.members.size);
  }

  #remove(room: string): void {
    const watch = this.#watches.get(room);
    if (watch === undefined) return;
    this.#watches.delete(room);
    this.#page.account.heldBytes -= COSTS.watch;
    watch.end();
  }
}

class Watch implements Watcher {
  readonly audience: Audience;
  readonly #membership: Membership;
  readonly #budget: SignalBudget;
  /** Set while the page is behind. */
  #missed: News | undefined;
  /** Whether the missed changes begin the list of all members. */
  #isFirst = false;

  constructor(membership: Membership, audience: Audience, budget: SignalBudget) {
    this.audience = audience;
    this.#membership = membership;
    this.#budget = budget;
  }

  get isBusy(): boolean {
    return this.#missed !== undefined || this.audience.hasNews;
  }

  onRound(parts: readonly Part[]): void {
    for (const part of parts)
      if (this.#missed === undefined && this.#membership.maySend) this.#send(part);
      else this.#keep(part);
  }

  end(): void {
    this.#missed?.takeSignals();
    this.#missed = undefined;
    this.audience.unwatch(this);
    this.#membership.page.changes.notify();
  }

  #send({ frames, signals, ends, senders }: Part): void {
    const { output, memberId } = this.#membership.page;
    if (!senders.has(memberId)) return output.sendFrames(frames);
    let from = 0;
    for (let index = 0; index <= signals.length; index++) {
      if (index < signals.length && signals[index]!.member !== memberId) continue;
      const to = ends[index - 1] ?? 0;
      if (to > from) output.sendFrames(frames.subarray(from, to));
      from = ends[index]!;
    }
  }

  #keep({ changes, signals, isFirst }: Part): void {
    const isBehind = this.#missed !== undefined;
    const missed = (this.#missed ??= new News(this.#budget));
    this.#isFirst ||= isFirst;
    for (const change of changes) missed.addChange(change);
    for (const signal of signals)
      if (signal.member !== this.#membership.page.memberId) missed.addSignal(signal);
    // It rejects only when the connection closes.
    if (!isBehind) this.#catchUp(missed).catch(() => {});
  }

  async #catchUp(missed: News): Promise<void> {
    const membership = this.#membership;
    const { changes, output, services } = membership.page;
    const hasEnded = (): boolean => this.#missed !== missed;
    membership.rouse();
    do {
      await changes.until(() => hasEnded() || membership.maySend);
      await services.rechecks.beforeDelivery();
      if (hasEnded()) return;
      while (membership.maySend && (this.#isFirst || missed.hasChanges)) {
        const some = missed.takeChanges(MEMBERS_PER_MESSAGE);
        output.send(membersMessage(membership.room, some, this.#isFirst));
        this.#isFirst = false;
      }
    } while (!membership.maySend);
    for (const signal of missed.takeSignals()) output.send(signal);
    this.#missed = undefined;
  }
}
