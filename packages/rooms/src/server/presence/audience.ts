/**
 * The members of one room, and the pages of this server that watch them. What happens is gathered and sent in rounds.
 * A round is encoded once, and rounds become rarer as the room grows.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import { joined } from '@odradek/ports/joined';
import { frameHead } from '../../wire/frames.ts';
import type { MemberState } from '../../wire/messages.ts';
import {
  MEMBERS_PER_MESSAGE,
  News,
  membersMessage,
  type MemberChange,
  type Signal,
  type SignalBudget,
} from './news.ts';
import type { Rechecks } from '../rechecks/rechecks.ts';

/** The time between two rounds. So one room causes at most 4,000 writes to sockets a second, up to 8,000 pages. */
const INTERVAL_MS_MIN = 15;
const INTERVAL_MS_PER_WATCHER = 0.25;
const INTERVAL_MS_MAX = 2000;
const SIGNALS_PER_PART = 100;

/** Whole frames, and what they say. */
export interface Part {
  readonly frames: Uint8Array;
  readonly changes: readonly MemberChange[];
  readonly signals: readonly Signal[];
  /** Where the frame of each signal ends. */
  readonly ends: readonly number[];
  /** The members whose signals it has. They do not get their own. */
  readonly senders: ReadonlySet<string>;
  /** Whether it begins the list of all members. */
  readonly isFirst: boolean;
}

export interface Watcher {
  onRound(parts: readonly Part[]): void;
}

export interface AudienceServices {
  readonly clock: Clock;
  readonly rechecks: Rechecks;
  readonly budget: SignalBudget;
  onEmpty(room: string): void;
}

export class Audience {
  readonly members = new Map<string, MemberState>();
  readonly #room: string;
  readonly #services: AudienceServices;
  readonly #watchers = new Set<Watcher>();
  /** The watchers that get all members in the next round. */
  #newcomers: Set<Watcher> | undefined;
  #news: News | undefined;
  /** Set from the wish for a round until the pause behind it has passed. */
  #isBusy = false;
  #timer: TimerHandle | undefined;

  constructor(room: string, services: AudienceServices) {
    this.#room = room;
    this.#services = services;
  }

  /** Whether the watchers have not been told everything. */
  get hasNews(): boolean {
    return this.#news !== undefined || this.#newcomers !== undefined;
  }

  /** With `knowsAll`, it is told only what changes from now on. */
  watch(watcher: Watcher, knowsAll: boolean): void {
    this.#watchers.add(watcher);
    if (knowsAll) return;
    (this.#newcomers ??= new Set()).add(watcher);
    this.#sendSoon();
  }

  unwatch(watcher: Watcher): void {
    this.#watchers.delete(watcher);
    this.#newcomers?.delete(watcher);
    if (this.#watchers.size > 0) return;
    this.#news?.takeSignals();
    this.#news = this.#newcomers = undefined;
    if (this.#timer !== undefined) {
      this.#services.clock.clearTimeout(this.#timer);
      [this.#timer, this.#isBusy] = [undefined, false];
    }
    if (this.members.size === 0) this.#services.onEmpty(this.#room);
  }

  /** Undefined removes the member. */
  set(id: string, member: MemberState | undefined): void {
    this.#gathered()?.addChange({ id, member, isNew: !this.members.has(id) });
    if (member === undefined) this.members.delete(id);
    else this.members.set(id, member);
    if (this.members.size + this.#watchers.size === 0) this.#services.onEmpty(this.#room);
  }

  signal(signal: Signal): void {
    this.#gathered()?.addSignal(signal);
  }

  #gathered(): News | undefined {
    if (this.#watchers.size === 0) return undefined;
    this.#sendSoon();
    return (this.#news ??= new News(this.#services.budget));
  }

  #sendSoon(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    // Waiting rejects only when the server closes.
    Promise.resolve(this.#services.rechecks.beforeDelivery()).then(
      () => this.#send(),
      () => {},
    );
  }

  #send(): void {
    this.#isBusy = this.#watchers.size > 0;
    if (!this.#isBusy) return;
    const intervalMs = Math.min(INTERVAL_MS_PER_WATCHER * this.#watchers.size, INTERVAL_MS_MAX);
    this.#timer = this.#services.clock.setTimeout(
      () => {
        [this.#timer, this.#isBusy] = [undefined, false];
        if (this.hasNews) this.#sendSoon();
      },
      Math.max(INTERVAL_MS_MIN, intervalMs),
    );
    const [news, newcomers] = [this.#news, this.#newcomers];
    this.#news = this.#newcomers = undefined;
    const ofSignals = inParts(news?.takeSignals() ?? [], SIGNALS_PER_PART).map(partOfSignals);
    const usual = [...this.#partsOf(news?.takeChanges() ?? [], false), ...ofSignals];
    const first = newcomers && [...this.#partsOf(this.#allMembers(), true), ...ofSignals];
    for (const watcher of usual.length > 0 ? this.#watchers : (newcomers ?? []))
      watcher.onRound(newcomers?.has(watcher) ? first! : usual);
  }

  #allMembers(): MemberChange[] {
    return Array.from(this.members, ([id, member]) => ({ id, member, isNew: true }));
  }

  #partsOf(all: readonly MemberChange[], isList: boolean): Part[] {
    const parts = isList && all.length === 0 ? [[]] : inParts(all, MEMBERS_PER_MESSAGE);
    return parts.map((changes, index) => {
      const isFirst = isList && index === 0;
      const frames = frameHead(membersMessage(this.#room, changes, isFirst));
      return { frames, changes, signals: [], ends: [], senders: NOBODY, isFirst };
    });
  }
}

const NOBODY: ReadonlySet<string> = /* @__PURE__ */ new Set();

const inParts = <T>(all: readonly T[], size: number): T[][] =>
  Array.from({ length: Math.ceil(all.length / size) }, (_, index) =>
    all.slice(index * size, (index + 1) * size),
  );

function partOfSignals(signals: readonly Signal[]): Part {
  const frames = signals.map((signal) => frameHead(signal));
  let end = 0;
  const ends = frames.map(({ length }) => (end += length));
  const senders = new Set(signals.map(({ member }) => member));
  return { frames: joined(frames), changes: [], signals, ends, senders, isFirst: false };
}
