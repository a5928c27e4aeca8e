/**
 * Decides whether a change of an audience counts for a log whose running process has not declared that audience.
 *
 * The log remembers the options that it has accepted, because a restore of the database takes back all that is stored there.
 * A change by a migration or a server of this log counts, and one by a later log does not. A change that no log claims counts
 * as that of a script, unless it may bring back what the log has stopped showing (history.ts).
 */
import type { SourceLog } from '@odradek/rooms/bridges';
import type { AudienceKey } from '../tables/audience.ts';
import { isAmong, isSameAudience, keyOf, showsSame } from '../tables/declarations.ts';
import type { Definition, StoredDefinition } from '../tables/declarations.ts';
import { entryOf, seniorsOf, shapesOf, type Accepted, type Claims, type Survey } from './claims.ts';
import { historyAfter, mayShowMore, whyHidden, type Shown } from './history.ts';

/** A server calls `syncTable` before it starts its bridge. So a call is followed or reported as a script's only after this time. */
export const UNCLAIMED_MS = 10_000;

export const WAY_THROUGH =
  'To change the options on purpose, deploy that call in the servers. If they make no call for this audience, you can also apply the result of db.sql.syncTable as a migration';

/** A change that no log had claimed when it was accepted. */
export interface Provisional extends AudienceKey {
  /** What the audience had before, unless it is new. */
  readonly earlier?: Definition | undefined;
}

/** What the log remembers of a topic. */
export interface Memory extends Accepted {
  /** The latest `setAtMs` that it has ever accepted. */
  readonly latestMs: number;
  /** At most one for each audience. Earlier versions lack this. */
  readonly provisional?: readonly Provisional[];
}

/** 'unclaimed' stands for a script, or for a preview whose bridge has yet to start. */
export type Verdict = 'counts' | 'unclaimed' | { readonly refused: string };

const IS_RESTORED = { refused: 'the database was restored' };
const IS_OF_PREVIEW = { refused: 'a server of a later log has made the change' };
const IS_OLD = { refused: 'the options are older than those of the rooms' };
const IS_RENAMED = { refused: 'the audience has a new name, under which it does not count' };
const PROVISIONAL_MAX = 100;

export interface Case {
  readonly topic: string;
  readonly memory: Memory;
  readonly survey: Survey;
  readonly sinceMs: number;
}

export async function readMemory(log: SourceLog, topic: string): Promise<Memory | undefined> {
  let text: string | undefined;
  await log.changeNote(`options/${topic}`, (stored) => void (text = stored));
  return text === undefined ? undefined : (JSON.parse(text) as Memory);
}

/** It does nothing if another server has stored this revision. */
export const writeMemory = (log: SourceLog, topic: string, memory: Memory): Promise<void> =>
  log.changeNote(`options/${topic}`, (stored) =>
    stored !== undefined && (JSON.parse(stored) as Memory).revision >= memory.revision
      ? undefined
      : JSON.stringify(memory),
  );

/** `unclaimed` names the audiences whose changes count as those of a script. */
export function accepting(
  before: Memory | undefined,
  definitions: readonly Definition[],
  survey: Survey,
  unclaimed: readonly AudienceKey[] = [],
): Memory {
  const { revision = 0, latestMs = 0, provisional = [], definitions: earlier = [] } = before ?? {};
  const isUnchanged = (audience: AudienceKey): boolean => {
    const [was, is] = [earlier, definitions].map((all) => definitionOf(all, audience));
    return was && is ? showsSame(was, is) : was === is;
  };
  return {
    revision: revision + 1,
    definitions,
    latestMs: Math.max(latestMs, ...definitions.map((it) => it.setAtMs ?? 0)),
    ...historyAfter(before, definitions, shapesOf(survey)),
    provisional: [
      ...provisional.filter(isUnchanged),
      ...unclaimed.map((it) => ({ ...keyOf(it), earlier: definitionOf(earlier, it) })),
    ].slice(-PROVISIONAL_MAX),
  };
}

/** What a log publishes of its memory. */
export function acceptedOf(memory: Memory): Accepted {
  const { latestMs: _, provisional: __, ...accepted } = memory;
  return accepted;
}

export const definitionOf = <T extends Definition>(
  all: readonly T[],
  audience: AudienceKey,
): T | undefined => all.find((it) => isSameAudience(it, audience));

export const hasSet = (claims: Claims, stored: StoredDefinition): boolean =>
  (entryOf(claims.topics, stored.topic)?.synced ?? []).some(
    (said) => showsSame(said, stored) && (said.setAtMs ?? null) === stored.setAtMs,
  );

export function hasRemoved(claims: Claims, removed: AudienceKey, { latestMs }: Memory): boolean {
  const { ended = [], atMs = 0 } = entryOf(claims.topics, removed.topic) ?? {};
  return atMs > latestMs && ended.some((one) => isSameAudience(one, removed) && one.wasRemoved);
}

/** Why a change that no log claims does not count, or undefined if it does. */
export function whyUnclaimedFails(
  shown: Shown,
  wanted: Definition,
  survey: Survey,
): string | undefined {
  const shapes = shapesOf(survey);
  const { topic, setAtMs } = wanted;
  // Only an earlier release stores no time. A log that has gone back to that still has its claims.
  const hasSilentLog =
    survey.followedInSilence.includes(topic) ||
    (setAtMs === null && survey.others.some((other) => other.running.includes(topic)));
  // That log may be production. So a change that only hides something is never undone because of it.
  const showsMore = mayShowMore(shown, wanted, shapes);
  if (hasSilentLog && showsMore)
    return 'another log runs on this database, and the change cannot be told from one by its bridge of an earlier release (stop that bridge, or give it a database of its own)';
  // If its bridge starts later, it makes no claim by which the change could be taken back.
  if (setAtMs === null && showsMore && !survey.migrated.includes(topic))
    return 'a program with an earlier release of Odradek has made the change, and may be a preview (upgrade that program)';
  return whyHidden(shown, wanted, shapes);
}

/** A log publishes what it accepts before it remembers it. So the database has an earlier revision only after a restore. */
export const isRestored = ({ topic, memory, survey }: Case): boolean =>
  (entryOf(survey.own?.accepted, topic)?.revision ?? 0) < memory.revision;

/** For an audience that is new, or has other options. */
export function judgeChange(it: Case, stored: StoredDefinition): Verdict {
  const { topic, memory, survey, sinceMs } = it;
  const isNew = (stored.setAtMs ?? 0) > memory.latestMs;
  if (!isNew && isRestored(it)) return IS_RESTORED;
  const hasSetIt = (claims: Claims): boolean => hasSet(claims, stored);
  if (survey.own && hasSetIt(survey.own)) return 'counts';
  const seniors = seniorsOf(survey, sinceMs, topic);
  const showsIt = (claims: Claims): boolean =>
    (entryOf(claims.accepted, topic)?.definitions ?? []).some((one) => showsSame(one, stored));
  if (seniors.some((other) => hasSetIt(other) || showsIt(other))) return 'counts';
  if (survey.others.some((other) => other.sinceMs > sinceMs && hasSetIt(other)))
    return IS_OF_PREVIEW;
  if (stored.setAtMs !== null && !isNew) return IS_OLD;
  if (isNew && stored.isOfMigration) return 'counts';
  // It may be a preview or an older version of the app, whose bridge has yet to start or makes no claims.
  const refused = whyUnclaimedFails(memory, stored, survey);
  if (refused !== undefined) return { refused };
  return stored.isOfMigration ? 'counts' : 'unclaimed';
}

/** For an audience that the database no longer has. `stored` has those of the topic, and `kept` those that count or are declared. */
export function judgeRemoval(
  it: Case,
  removed: AudienceKey,
  stored: readonly StoredDefinition[],
  kept: readonly Definition[],
): Verdict {
  const { topic, memory, survey, sinceMs } = it;
  // It has taken the new name of its table, and is judged under that.
  const renamed = stored.filter(
    (one) => one.name === removed.name && !isAmong(memory.definitions, one),
  );
  if (renamed.length > 0) return renamed.some((one) => isAmong(kept, one)) ? 'counts' : IS_RENAMED;
  // A log that was itself restored has no claims either, and must not bring back an audience that has ended since.
  if (isRestored(it)) return entryOf(survey.own?.accepted, topic) ? IS_RESTORED : 'unclaimed';
  const hasRemovedIt = (claims: Claims): boolean => hasRemoved(claims, removed, memory);
  if (survey.own && hasRemovedIt(survey.own)) return 'counts';
  const remover = survey.others.find(hasRemovedIt);
  if (remover === undefined) return 'unclaimed';
  return remover.sinceMs < sinceMs ? 'counts' : IS_OF_PREVIEW;
}

/** The definitions without the provisional changes that a later log has claimed since. Undefined if there are none. */
export function withoutLateClaims(it: Case): Definition[] | undefined {
  const { topic, memory, survey, sinceMs } = it;
  const { synced = [], ended = [] } = entryOf(survey.own?.topics, topic) ?? {};
  const laterLogs = survey.others.filter((other) => other.sinceMs > sinceMs);
  const isClaimed = (audience: AudienceKey): boolean => {
    const accepted = definitionOf(memory.definitions, audience);
    const stored = definitionOf(survey.stored, audience);
    // A server of this log may have made the same call since.
    if (accepted === undefined)
      return (
        stored === undefined &&
        !isAmong(ended, audience) &&
        laterLogs.some((log) => hasRemoved(log, audience, memory))
      );
    return (
      stored !== undefined &&
      showsSame(stored, accepted) &&
      !synced.some((said) => showsSame(said, accepted)) &&
      laterLogs.some((log) => hasSet(log, stored))
    );
  };
  const claimed = (memory.provisional ?? []).filter(isClaimed);
  if (claimed.length === 0) return undefined;
  const others = memory.definitions.filter((one) => !isAmong(claimed, one));
  return [...others, ...claimed.flatMap(({ earlier }) => earlier ?? [])];
}
