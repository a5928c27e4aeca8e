/** What has happened in a room's presence and was not sent yet: the net changes of its members, and its signals. */
import type { FromServer, MemberState, MessageOf } from '../../wire/messages.ts';
import { COSTS } from '../users/accounts.ts';

export const MEMBERS_PER_MESSAGE = 100;
/** Beyond this many waiting signals, only the latest of each member and name is kept. */
const SIGNALS_MAX = 256;

export type Signal = MessageOf<FromServer, 'signal'>;

export interface MemberChange {
  readonly id: string;
  /** Undefined if the member has left. */
  readonly member: MemberState | undefined;
  /** Whether the receivers do not know the member yet. */
  readonly isNew: boolean;
}

/** What a user is charged for a presence, or for a signal that waits for its rule. */
export const costOf = (json: string): number => COSTS.presence + 2 * json.length;
/** A signal that only waits to be sent has fewer objects around it. */
const signalBytes = (json: string): number => COSTS.text + 2 * json.length;

/** The memory that the signals of several rooms share. */
export interface SignalBudget {
  freeBytes: number;
}

export class News {
  readonly #budget: SignalBudget;
  readonly #changes = new Map<string, MemberChange>();
  #signals: Signal[] = [];
  #signalsMax = SIGNALS_MAX;

  constructor(budget: SignalBudget) {
    this.#budget = budget;
  }

  get hasChanges(): boolean {
    return this.#changes.size > 0;
  }

  /** A member that comes and goes meanwhile is not mentioned. */
  addChange(change: MemberChange): void {
    const { id, member } = change;
    const isNew = (this.#changes.get(id) ?? change).isNew;
    if (isNew && member === undefined) this.#changes.delete(id);
    else this.#changes.set(id, isNew === change.isNew ? change : { id, member, isNew });
  }

  /** Beyond the budget, the oldest signals of this room are dropped. */
  addSignal(signal: Signal): void {
    const budget = this.#budget;
    budget.freeBytes -= signalBytes(signal.data);
    if (this.#signals.push(signal) > this.#signalsMax) this.#keepLatest();
    while (budget.freeBytes < 0) budget.freeBytes += signalBytes(this.#signals.shift()!.data);
  }

  /** Oldest first. */
  takeChanges(countMax = Infinity): MemberChange[] {
    const taken: MemberChange[] = [];
    for (const change of this.#changes.values()) {
      if (taken.length === countMax) break;
      taken.push(change);
      this.#changes.delete(change.id);
    }
    return taken;
  }

  takeSignals(): Signal[] {
    for (const { data } of this.#signals) this.#budget.freeBytes += signalBytes(data);
    this.#signalsMax = SIGNALS_MAX;
    return this.#signals.splice(0);
  }

  #keepLatest(): void {
    const latest = new Map<string, Signal>();
    for (const signal of this.takeSignals()) {
      const kind = `${signal.member}|${signal.name}`;
      latest.delete(kind);
      latest.set(kind, signal);
    }
    this.#signals = [...latest.values()];
    this.#signalsMax = Math.max(SIGNALS_MAX, 2 * latest.size);
    for (const { data } of this.#signals) this.#budget.freeBytes -= signalBytes(data);
  }
}

export function membersMessage(
  room: string,
  changes: readonly MemberChange[],
  isFirst: boolean,
): FromServer {
  const set = changes.flatMap(({ member }) => member ?? []);
  const left = changes.flatMap(({ id, member }) => (member === undefined ? id : []));
  return { type: 'members', room, set, left, ...(isFirst && { isFirst }) };
}
