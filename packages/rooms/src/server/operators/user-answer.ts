/** What this server knows about one user. */
import type { UserOnServer } from '../../operator/user-report.ts';
import type { Pages } from '../connections/pages.ts';

/** Of JSON. A character can take three bytes. */
const CHARACTERS_MAX = 128 * 1024;

/** The first items, as many as fit into an answer. */
export function fittingItems<Item>(
  items: readonly Item[],
  charactersMax: number = CHARACTERS_MAX,
): Item[] {
  let characters = 0;
  const end = items.findIndex((it) => (characters += JSON.stringify(it).length) > charactersMax);
  return items.slice(0, end < 0 ? undefined : end);
}

export function describeUser(pages: Pages, user: string): UserOnServer {
  const all = pages.ofUser(user);
  const shown = fittingItems(all.map((page) => page.describe()));
  const connections = shown.filter((_, at) => !all[at]!.isRelayed);
  const relayed = shown.filter((_, at) => all[at]!.isRelayed);
  return {
    connectionCount: all.filter((it) => !it.isRelayed).length,
    connections,
    ...(relayed.length > 0 && { relayed }),
    refusals: pages.services.refusals.of(user),
  };
}
