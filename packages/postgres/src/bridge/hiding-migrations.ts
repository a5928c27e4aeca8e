/**
 * A migration often runs while the servers of the earlier release still declare their options. If it hides something, it may go
 * on to write what those options must not show. So it counts as the latest call of the log, and no bridge puts them back.
 */
import type { Declaration, Definition, StoredDefinition } from '../tables/declarations.ts';
import { definitionOf } from './accepted-options.ts';
import { entryOf, shapesOf, type Survey } from './claims.ts';
import { mayShowMore, whyHidden } from './history.ts';

export const isOfLaterMigration = (stored: StoredDefinition, { atMs }: Declaration): boolean =>
  stored.isOfMigration && (stored.setAtMs ?? 0) > atMs;

/** An old migration that runs again may lack a newer field, but it must not bring back a hidden one. */
function hides(migrated: Definition, declared: Definition, survey: Survey): boolean {
  const shapes = shapesOf(survey);
  if (!mayShowMore({ definitions: [migrated] }, declared, shapes)) return false;
  if (!mayShowMore({ definitions: [declared] }, migrated, shapes)) return true;
  const shown = entryOf(survey.own?.accepted, declared.topic);
  return shown === undefined || whyHidden(shown, migrated, shapes) === undefined;
}

/** Returns the same declaration unless a later migration has hidden something that it shows. */
export function withHidingMigrations(declaration: Declaration, survey: Survey): Declaration {
  const synced = declaration.synced.map((declared): Definition => {
    const stored = definitionOf(survey.stored, declared);
    if (stored === undefined || !isOfLaterMigration(stored, declaration)) return declared;
    const { isOfMigration: _, ...migrated } = stored;
    // With the time of the migration, other logs would take it for a change by this one, and production would undo it as a preview's.
    return hides(migrated, declared, survey)
      ? { ...migrated, setAtMs: declared.setAtMs }
      : declared;
  });
  if (synced.every((it, at) => it === declaration.synced[at])) return declaration;
  // A later time could overtake the calls of a server whose bridge has yet to start.
  return { atMs: declaration.atMs + 1, synced, ended: declaration.ended };
}
