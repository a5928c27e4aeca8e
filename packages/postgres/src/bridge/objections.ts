/** Foresees, from the claims of all logs, whether a bridge will undo a call of a program that starts no bridge itself. */
import type { Pool } from '../pool.ts';
import type { AudienceKey } from '../tables/audience.ts';
import { isAmong, isSameAudience, showsSame, type Definition } from '../tables/declarations.ts';
import { reading } from '../tables/session.ts';
import { WAY_THROUGH, whyUnclaimedFails } from './accepted-options.ts';
import { entryOf, surveying, type Survey } from './claims.ts';

const LOCK_MS_MAX = 500;
const IS_DECLARED =
  'the servers have made another call for this audience, and keep to it while they make it';
const PAUSES =
  'If the call takes out or replaces anything, the topic pauses until a server or a migration sets its options';

/**
 * Resolves with the end of a sentence about the call, or with undefined if it will hold. `wanted` is undefined for an audience
 * that was ended. It never rejects, because the call has committed.
 */
export async function warningOf(
  pool: Pool,
  audience: AudienceKey,
  wanted: Definition | undefined,
): Promise<string | undefined> {
  try {
    const objection = await objectionTo(pool, audience, wanted);
    if (objection === undefined) return undefined;
    return `does not hold unless this process is a server of the app and starts a bridge with the same pool: ${objection}. ${PAUSES}. ${WAY_THROUGH}`;
  } catch (error) {
    return `is stored, but it could not be foreseen whether the servers will undo it: ${(error as Error).message}. They log a warning if they do`;
  }
}

async function objectionTo(
  pool: Pool,
  audience: AudienceKey,
  wanted: Definition | undefined,
): Promise<string | undefined> {
  const { topic } = audience;
  const { rows } = await reading(pool, async (sql) => {
    await sql.query(`set local lock_timeout = ${LOCK_MS_MAX}`);
    return sql.query<{ answer: string }>(surveying('false', [topic]));
  });
  const survey = JSON.parse(rows[0]!.answer) as Survey;
  const logs = survey.others
    .filter((it) => entryOf(it.accepted, topic))
    .toSorted((a, b) => a.sinceMs - b.sinceMs);
  const running = logs.find((it) => it.running.includes(topic));
  const { synced = [], ended = [] } = entryOf(running?.topics, topic) ?? {};
  const declared = synced.find((it) => isSameAudience(it, audience));
  if (declared) return wanted && showsSame(declared, wanted) ? undefined : IS_DECLARED;
  if (wanted === undefined) return undefined;
  if (isAmong(ended, audience)) return IS_DECLARED;
  // A log that is stopped judges the change when it starts again.
  const shown = entryOf((running ?? logs[0])?.accepted, topic);
  if (shown === undefined || shown.definitions.some((it) => showsSame(it, wanted)))
    return undefined;
  return whyUnclaimedFails(shown, wanted, survey);
}
