/** The app's server code asks for some rows, or for their number. */
import { checkOptions } from '@odradek/ports/options';
import type { QueryOptions } from '../../queries/api.ts';
import { selectionOf } from '../../queries/selection.ts';
import type { ServerQueryOptions } from '../api.ts';
import { serverQueryOptions } from './option-tables.ts';
import { checkUser, type Place } from './server-rows.ts';
import { shapeOf } from '../peers/calls/same-topic.ts';

/** `usualLimit` is 0 for a count. */
export async function selectRows(
  { owner, room, topic: table, ready }: Place,
  options: QueryOptions & ServerQueryOptions,
  usualLimit: number,
): ReturnType<Place['owner']['select']> {
  checkOptions(`a query of ${table.name}`, options, serverQueryOptions());
  const { user, ...query } = options;
  // A visitor who is not logged in must not get all rows.
  if ('user' in options) checkUser(user);
  const selection = selectionOf(table, query, usualLimit);
  await ready;
  return owner.select({ room, topic: table.name, shape: shapeOf(table), selection, user });
}
