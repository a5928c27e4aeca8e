/**
 * A new server stores its options before its bridge can claim them. If they hide something, an old server that restarts in
 * between must not overwrite them, because no claim would hold its call (held-calls.ts). So that call waits for the claim.
 */
import type { Queryable } from '../pool.ts';
import { definitionIn, isAmong, namedBy, showsSame } from '../tables/declarations.ts';
import type { Declarations, Definition } from '../tables/declarations.ts';
import { UNCLAIMED_MS, definitionOf } from './accepted-options.ts';
import { entryOf, shapesOf, surveying, type Claims, type Survey } from './claims.ts';
import { mayShowMore } from './history.ts';

/** Whether a log shows these options, and a program without a claim has since replaced them with some that may hide something. */
function undoesUnclaimed(called: Definition, survey: Survey): boolean {
  const { topic } = called;
  const stored = definitionOf(survey.stored, called);
  const showsIt = (log: Claims): boolean =>
    (entryOf(log.accepted, topic)?.definitions ?? []).some((it) => showsSame(it, called));
  const claimsStored = (log: Claims): boolean => {
    const claim = entryOf(log.topics, topic);
    if (claim === undefined || !isAmong(namedBy(claim), called)) return false;
    const claimed = definitionIn(claim, called);
    return claimed && stored ? showsSame(claimed, stored) : claimed === stored;
  };
  if (!survey.others.some(showsIt) || survey.others.some(claimsStored)) return false;
  return stored === undefined || mayShowMore({ definitions: [stored] }, called, shapesOf(survey));
}

/**
 * Returns a function that tells whether one call of `syncTable` has to wait. As in a roll call, a server counts as gone when it
 * has had no bridge for some time. `onGone` is called if the call then overwrites its options.
 */
export function awaitingClaim(
  declarations: Declarations,
  onGone: () => void,
): (sql: Queryable, called: Definition) => Promise<boolean> {
  let firstMs: number | undefined;
  return async (sql, called) => {
    const own = declarations.ownOf(called.topic);
    if (own && isAmong(namedBy(own), called)) return false;
    const { rows } = await sql.query<{ answer: string }>(surveying('false', [called.topic]));
    const survey = JSON.parse(rows[0]!.answer) as Survey;
    if (!undoesUnclaimed(called, survey)) return false;
    firstMs ??= survey.nowMs;
    // A removal has no time. And a further call must not make this one wait for ever.
    const sinceMs = Math.min(firstMs, definitionOf(survey.stored, called)?.setAtMs ?? Infinity);
    if (survey.nowMs - sinceMs < UNCLAIMED_MS) return true;
    onGone();
    return false;
  };
}
