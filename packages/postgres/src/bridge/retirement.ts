/**
 * Stops keeping changes for logs that are gone. No log can do that by itself: after a restore, the log that it has replaced looks
 * just like a production whose backup a staging server has started from.
 */
import { literal } from '../pool.ts';
import { ALL_CURSORS, changingCursors } from '../schema/newest.ts';
import { IS_HEARD } from '../tables/calls.ts';
import type { RetiredLogs } from './api.ts';
import { bookkeeping } from './connection.ts';
import type { Cursors } from './cursors.ts';

/** The cursors stay, as after a silence of a week. So a log that does return finds out that it lacks changes. */
export async function retireSilentLogs(cursors: Cursors): Promise<RetiredLogs> {
  // A log that was restored takes its new id here.
  await cursors.poll();
  const isAwaited = `log <> ${literal(cursors.id)} and keeps <> 'nothing'`;
  const retiring = changingCursors(
    "update odradek.cursors set keeps = 'nothing'",
    ALL_CURSORS,
    `${isAwaited} and log <> all(array(select log from ${ALL_CURSORS} as it where ${IS_HEARD}))`,
  );
  const [running, ...retired] = await cursors.sql.run<[number, ...string[]]>(
    bookkeeping(
      `select count(distinct log)::text as answer from ${ALL_CURSORS} as it where ${isAwaited} and ${IS_HEARD}`,
      `${retiring} returning to_json(log)::text as answer`,
    ),
  );
  return { retired: new Set(retired).size, running };
}
