/** The app's server code asks for some rows, or for their number. */
import type { User } from '../app/rules.ts';
import type { QueryOptions } from '../queries/api.ts';
import { QUERY_ROWS_MAX, selectionOf } from '../queries/selection.ts';
import type { ServerQueryOptions } from './api.ts';
import type { Selected } from './log/selection-read.ts';
import { selectOnce } from './readers/select-once.ts';
import type { Place } from './server-rows.ts';

const BYTES_MAX = 64 * 2 ** 20;

export function checkUser(user: User | undefined): void {
  if (typeof user?.id !== 'string' || user.id === '')
    throw new TypeError('`user` must be a user with an `id`, as `authenticate` returns it');
}

/** `usualLimit` is 0 for a count. */
export async function selectRows(
  { services, room, topic: table, ready }: Place,
  options: QueryOptions & ServerQueryOptions,
  usualLimit: number,
): Promise<Selected> {
  const { user, ...query } = options;
  // A visitor who is not logged in must not get all rows.
  if ('user' in options) checkUser(user);
  const selection = selectionOf(table, query, usualLimit);
  await ready;
  const limits = { rowsMax: QUERY_ROWS_MAX, bytesMax: BYTES_MAX };
  return selectOnce(services, { room, table, selection, user, ...limits });
}
