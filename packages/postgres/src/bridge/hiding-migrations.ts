/**
 * A migration often runs while the servers of the earlier release still declare their options. If it hides something, it may go
 * on to write what those options must not show. So it counts as the latest call of the log, and no bridge puts them back.
 * Until a server adopts it by making the same call, the restart of an old server does not take it back either (held-calls.ts).
 */
import { agreeOn, definitionIn, isAmong, isSameAudience } from '../tables/declarations.ts';
import { keyOf, namedBy, showsSame } from '../tables/declarations.ts';
import type { Declaration, Definition, StoredDefinition } from '../tables/declarations.ts';
import { definitionOf } from './accepted-options.ts';
import { entryOf, shapesOf, type Migrated, type Survey } from './claims.ts';
import { mayShowMore, whyHidden } from './history.ts';

const isOfLaterMigration = (stored: StoredDefinition, { atMs }: { atMs: number }): boolean =>
  stored.isOfMigration && (stored.setAtMs ?? 0) > atMs;

/** An old migration that runs again may lack a newer field, but it must not bring back a hidden one. */
function hides(migrated: Definition, declared: Definition, survey: Survey): boolean {
  const shapes = shapesOf(survey);
  if (!mayShowMore({ definitions: [migrated] }, declared, shapes)) return false;
  if (!mayShowMore({ definitions: [declared] }, migrated, shapes)) return true;
  const shown = entryOf(survey.own?.accepted, declared.topic);
  return shown === undefined || whyHidden(shown, migrated, shapes) === undefined;
}

function isFollowed(stored: StoredDefinition, declaration: Declaration, survey: Survey): boolean {
  const declared = definitionIn(declaration, stored)!;
  const earlier = survey.own?.unadopted?.find((it) => isSameAudience(it, stored));
  // What only a migration has set, the next one may take back.
  if (earlier) return isOfLaterMigration(stored, earlier) && !showsSame(stored, declared);
  return isOfLaterMigration(stored, declaration) && hides(stored, declared, survey);
}

export interface Migrating {
  /** The same object if it follows no migration. */
  readonly declaration: Declaration;
  readonly followed: readonly Migrated[];
}

export function withHidingMigrations(declaration: Declaration, survey: Survey): Migrating {
  const followed: Migrated[] = [];
  const synced = declaration.synced.map((declared): Definition => {
    const stored = definitionOf(survey.stored, declared);
    if (stored === undefined || !isFollowed(stored, declaration, survey)) return declared;
    followed.push({ ...keyOf(stored), atMs: stored.setAtMs! });
    const { isOfMigration: _, ...migrated } = stored;
    // With the time of the migration, other logs would take it for a change by this one, and production would undo it as a preview's.
    return { ...migrated, setAtMs: declared.setAtMs };
  });
  if (followed.length === 0) return { declaration, followed };
  // A later time could overtake the calls of a server whose bridge has yet to start.
  const atMs = declaration.atMs + 1;
  return { declaration: { atMs, synced, ended: declaration.ended }, followed };
}

/** `own` has the calls of this process. A server that agrees with a migration has adopted it. */
export function stillUnadopted(
  before: readonly Migrated[],
  { declaration, followed }: Migrating,
  own: Declaration,
): Migrated[] {
  const isAdopted = (it: Migrated): boolean =>
    isAmong(namedBy(own), it) && isAmong(namedBy(declaration), it) && agreeOn(it, own, declaration);
  const all = [...before.filter((it) => !isAmong(followed, it)), ...followed];
  return all.filter((it) => !isAdopted(it));
}
