/**
 * Decides whether a change of an audience counts for a log whose running process has not declared that audience.
 *
 * The log remembers the options that it has accepted, because a restore of the database takes back all that is stored there.
 * A change by a migration, a script or a server of this log counts. One by a later log, or a return to older options by
 * anything but a migration or a server of this log, does not.
 */
import { crc32cJs } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/utf8';
import type { SourceLog } from '@odradek/rooms/bridges';
import type { AudienceKey } from '../tables/audience.ts';
import { isAmong, isSameAudience, showsSame, textOf } from '../tables/declarations.ts';
import type { Definition, StoredDefinition } from '../tables/declarations.ts';
import { entryOf, seniorsOf, type Accepted, type Claims, type Survey } from './claims.ts';

/** A preview calls `syncTable` before it starts its bridge. So a call counts as that of a script only after this time. */
export const UNCLAIMED_MS = 10_000;
const FORMER_MAX = 50;

/** What the log remembers of a topic. */
export interface Memory extends Accepted {
  /** The latest `setAtMs` that it has ever accepted. */
  readonly latestMs: number;
  /** Digests of the definitions that were replaced. Only a migration or a server of this log can return to them. */
  readonly former: readonly number[];
}

/** 'unclaimed' stands for a script, or for a preview whose bridge has yet to start. */
export type Verdict = 'counts' | 'refused' | 'unclaimed';

export interface Case {
  readonly topic: string;
  readonly memory: Memory;
  readonly survey: Survey;
  readonly sinceMs: number;
}

const digestOf = (definition: Definition): number => crc32cJs(utf8Encode(textOf(definition))) >>> 0;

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

export function accepting(before: Memory | undefined, definitions: readonly Definition[]): Memory {
  const { revision = 0, latestMs = 0, former = [], definitions: earlier = [] } = before ?? {};
  const replaced = earlier.filter((one) => !definitions.some((it) => showsSame(it, one)));
  return {
    revision: revision + 1,
    definitions,
    latestMs: Math.max(latestMs, ...definitions.map((it) => it.setAtMs ?? 0)),
    former: [...former, ...replaced.map(digestOf)].slice(-FORMER_MAX),
  };
}

/** A log publishes what it accepts before it remembers it. So the database has an earlier revision only after a restore. */
const isRestored = ({ topic, memory, survey }: Case): boolean =>
  (entryOf(survey.own?.accepted, topic)?.revision ?? 0) < memory.revision;

/** For an audience that is new, or has other options. */
export function judgeChange(it: Case, stored: StoredDefinition): Verdict {
  const { topic, memory, survey, sinceMs } = it;
  const isNew = (stored.setAtMs ?? 0) > memory.latestMs;
  if (!isNew && isRestored(it)) return 'refused';
  const hasSetIt = (claims: Claims): boolean =>
    (entryOf(claims.topics, topic)?.synced ?? []).some(
      (said) => showsSame(said, stored) && (said.setAtMs ?? null) === stored.setAtMs,
    );
  if (survey.own && hasSetIt(survey.own)) return 'counts';
  const seniors = seniorsOf(survey, sinceMs, topic);
  const showsIt = (claims: Claims): boolean =>
    (entryOf(claims.accepted, topic)?.definitions ?? []).some((one) => showsSame(one, stored));
  if (seniors.some((other) => hasSetIt(other) || showsIt(other))) return 'counts';
  if (survey.others.some((other) => other.sinceMs > sinceMs && hasSetIt(other))) return 'refused';
  if (stored.setAtMs !== null && !isNew) return 'refused';
  if (isNew && stored.isOfMigration) return 'counts';
  // It may be an older version of the app, whose bridge has yet to start.
  if (memory.former.includes(digestOf(stored))) return 'refused';
  return stored.isOfMigration ? 'counts' : 'unclaimed';
}

/** For an audience that the database no longer has. `stored` has those of the topic. */
export function judgeRemoval(
  it: Case,
  removed: AudienceKey,
  stored: readonly StoredDefinition[],
): Verdict {
  const { topic, memory, survey, sinceMs } = it;
  // It has taken the new name of its table, and is judged under that.
  if (stored.some((one) => one.name === removed.name && !isAmong(memory.definitions, one)))
    return 'counts';
  // A log that was itself restored has no claims either, and must not bring back an audience that has ended since.
  if (isRestored(it)) return entryOf(survey.own?.accepted, topic) ? 'refused' : 'unclaimed';
  const hasRemovedIt = (claims: Claims): boolean => {
    const { ended = [], atMs = 0 } = entryOf(claims.topics, topic) ?? {};
    return (
      atMs > memory.latestMs && ended.some((one) => isSameAudience(one, removed) && one.wasRemoved)
    );
  };
  if (survey.own && hasRemovedIt(survey.own)) return 'counts';
  const remover = survey.others.find(hasRemovedIt);
  if (remover === undefined) return 'unclaimed';
  return remover.sinceMs < sinceMs ? 'counts' : 'refused';
}
