/**
 * A server that starts with earlier options may be part of a rollback, or an old one that restarts during a deploy. In the second
 * case a new server may be writing what those options must not show. So such a call is *held*: the log keeps the options that are
 * in force until a roll call (roll-call.ts) finds that no running server wants them.
 *
 * Options can return because a later release hides a field again. Only the version of the rows tells that from a rollback, since
 * such a release does not return to an earlier version.
 */
import type { AudienceKey } from '../tables/audience.ts';
import { isAmong, keyOf, namedBy, showsSame } from '../tables/declarations.ts';
import type { Declaration, Definition } from '../tables/declarations.ts';
import { definitionOf } from './accepted-options.ts';
import { entryOf, seniorsOf, shapesOf, type Survey } from './claims.ts';
import { cameBefore, hasShown, mayShowMore } from './history.ts';

export interface Joined {
  /** What the log may claim. */
  readonly declaration: Declaration;
  readonly held: readonly AudienceKey[];
  /** The calls of an earlier release that take out what a later one has added, and are not held: they have the same version, or the log has a senior. */
  readonly narrowing: readonly AudienceKey[];
  /** The calls that return to a later version, and show what its rollback had taken out. */
  readonly widening: readonly AudienceKey[];
}

/** Undefined if the audience is ended. */
function inForce(audience: AudienceKey, survey: Survey): Definition | undefined {
  const claim = entryOf(survey.own?.topics, audience.topic);
  if (claim && isAmong(namedBy(claim), audience)) return definitionOf(claim.synced, audience);
  return definitionOf(entryOf(survey.own?.accepted, audience.topic)?.definitions ?? [], audience);
}

/** Whether servers have gone back from the version of this call. A hotfix or a migration may hide something on purpose. */
function repeatsLaterVersion(called: Definition, survey: Survey): boolean {
  const shown = entryOf(survey.own?.accepted, called.topic);
  const present = inForce(called, survey);
  if (shown === undefined || present === undefined) return false;
  return (
    called.version > present.version &&
    hasShown(shown, present) &&
    cameBefore(shown, present, called) &&
    !isAmong(survey.own?.unadopted ?? [], called)
  );
}

/**
 * With such options, the new servers would show the default of their migration in place of each value that is taken out. A log
 * with a senior must claim them all the same, so that the senior can put its own back.
 */
export function lacksFieldOfLaterVersion(called: Definition, survey: Survey): boolean {
  const present = inForce(called, survey);
  if (present === undefined || called.version >= present.version) return false;
  return (
    narrowsAgain(called, survey) &&
    seniorsOf(survey, survey.own!.sinceMs, called.topic).length === 0
  );
}

function goesBack(called: Definition, survey: Survey): boolean {
  const shown = entryOf(survey.own?.accepted, called.topic);
  const present = inForce(called, survey);
  const shapes = shapesOf(survey);
  if (shown === undefined || (present && showsSame(present, called))) return false;
  if (repeatsLaterVersion(called, survey)) return false;
  if (!mayShowMore({ definitions: present ? [present] : [] }, called, shapes))
    return lacksFieldOfLaterVersion(called, survey);
  // The log has yet to accept the options in force.
  if (shown.definitions.some((it) => showsSame(it, called))) return true;
  if (!hasShown(shown, called)) return false;
  // If each hides something that the other shows, the options of the later release hold, as in any deploy.
  const hidesToo = present && mayShowMore({ definitions: [called] }, present, shapes);
  return !hidesToo || cameBefore(shown, called, present);
}

function narrowsAgain(called: Definition, survey: Survey): boolean {
  const shown = entryOf(survey.own?.accepted, called.topic);
  const present = inForce(called, survey);
  if (shown === undefined || present === undefined || !hasShown(shown, called)) return false;
  const shapes = shapesOf(survey);
  return (
    cameBefore(shown, called, present) &&
    mayShowMore({ definitions: [called] }, present, shapes) &&
    !mayShowMore({ definitions: [present] }, called, shapes)
  );
}

function widensAgain(called: Definition, survey: Survey): boolean {
  return (
    repeatsLaterVersion(called, survey) &&
    hasShown(entryOf(survey.own!.accepted, called.topic)!, called) &&
    mayShowMore({ definitions: [inForce(called, survey)!] }, called, shapesOf(survey))
  );
}

function changesNothing({ synced, ended }: Declaration, survey: Survey): boolean {
  const isInForce = (called: Definition): boolean => {
    const present = inForce(called, survey);
    return present !== undefined && showsSame(present, called);
  };
  return synced.every(isInForce) && ended.every((it) => inForce(it, survey) === undefined);
}

/** For a declaration that is later than the log's claim. `mayHold` tells the calls with which this process has started. */
export function joining(
  own: Declaration,
  claim: Declaration | undefined,
  survey: Survey,
  mayHold: (called: Definition) => boolean,
): Joined {
  const held = own.synced.filter((it) => mayHold(it) && goesBack(it, survey));
  const synced = own.synced.flatMap((it) => (held.includes(it) ? (inForce(it, survey) ?? []) : it));
  const ended = [...own.ended, ...held.filter((it) => !isAmong(synced, it)).map(keyOf)];
  const declaration = { ...own, synced, ended };
  // A restart that changes nothing must not overtake a new server whose bridge has yet to start.
  const atMs = claim && changesNothing(declaration, survey) ? claim.atMs + 1 : own.atMs;
  const atOnce = own.synced.filter((it) => mayHold(it) && !held.includes(it));
  return {
    declaration: { ...declaration, atMs },
    held: held.map(keyOf),
    narrowing: atOnce.filter((it) => narrowsAgain(it, survey)).map(keyOf),
    widening: atOnce.filter((it) => widensAgain(it, survey)).map(keyOf),
  };
}
