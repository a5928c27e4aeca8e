/** Decides whether the change of a parent can change what a user sees of the rows below it. It reads none of these. */
import type { Ancestry } from '../../app/ancestry.ts';
import type { User } from '../../app/rules.ts';
import { splitName } from '../../queries/tables.ts';
import { digestTimeOf } from '../../records/digest.ts';
import { differsForRule } from '../admission/parent-fields.ts';
import { valueForView, viewOf, type View } from '../admission/views.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import type { AncestorChange, PinnedChange } from './family-batch.ts';

/** Of the parent. The first two hold both before and after the change. */
type Visibility = 'hidden' | 'shown' | 'entered' | 'left';

/** Takes a row of which only a parent has changed. Returns whether the user still sees it in the same way. */
export function isShownAlike(view: View, { before, after }: PinnedChange): boolean {
  const [one, other] = [view(before!), view(after!)];
  return one && other ? digestTimeOf(one) === digestTimeOf(other) : one === other;
}

export class AncestorEffect {
  readonly #services: Services;
  readonly #room: string;
  readonly #ancestry: Ancestry;
  readonly #change: AncestorChange;
  readonly #byUser = new Map<User, Visibility>();
  #differsForRule: boolean | undefined;

  constructor(services: Services, room: string, ancestry: Ancestry, change: AncestorChange) {
    this.#services = services;
    this.#room = room;
    this.#ancestry = ancestry;
    this.#change = change;
  }

  /** With `isResumed`, an earlier process has asked the rule of `childOf`, so nobody knows which fields that has read. */
  reaches(user: User, isResumed = false): boolean {
    const visibility = this.#visibilityOf(user);
    if (visibility !== 'shown') return visibility !== 'hidden';
    const { before, after, level } = this.#change;
    const link = this.#ancestry[level - 1]!.link!;
    if (link.rule === undefined) return false;
    const { described } = this.#ancestry[level]!;
    this.#differsForRule ??= differsForRule(link, before!, after!, (row) =>
      valueForView(described, row),
    );
    return isResumed || this.#differsForRule;
  }

  /** Whether the user may have seen rows below it before the change. */
  wasShown(user: User): boolean {
    const visibility = this.#visibilityOf(user);
    return visibility === 'shown' || visibility === 'left';
  }

  /** Whether the user sees the parent both before and after the change. */
  staysShown(user: User): boolean {
    return this.#visibilityOf(user) === 'shown';
  }

  #visibilityOf(user: User): Visibility {
    if (!this.#byUser.has(user)) this.#byUser.set(user, this.#visibilityFor(user));
    return this.#byUser.get(user)!;
  }

  #visibilityFor(user: User): Visibility {
    const { before, after, level } = this.#change;
    const [topic, table] = splitName(this.#ancestry[level]!.described.name);
    const view = viewOf(this.#services, user, this.#room, topic, table);
    const isShown = (row: LogRecord | undefined): boolean =>
      !!row?.value && (view === undefined || view(row) !== undefined);
    const wasShown = isShown(before);
    if (wasShown !== isShown(after)) return wasShown ? 'left' : 'entered';
    return wasShown ? 'shown' : 'hidden';
  }
}
