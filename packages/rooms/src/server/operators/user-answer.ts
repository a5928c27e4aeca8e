/** What this server knows about one user. */
import type { UserConnection, UserOnServer } from '../../operator/user-report.ts';
import type { Pages } from '../connections/pages.ts';

/** Of JSON. A character can take three bytes. */
const CHARACTERS_MAX = 128 * 1024;

export function describeUser(pages: Pages, user: string): UserOnServer {
  const all = pages.ofUser(user);
  const [connections, relayed]: [UserConnection[], UserConnection[]] = [[], []];
  let characters = 0;
  for (const page of all) {
    const connection = page.describe();
    characters += JSON.stringify(connection).length;
    if (characters > CHARACTERS_MAX) break;
    (page.isRelayed ? relayed : connections).push(connection);
  }
  return {
    connectionCount: all.filter((it) => !it.isRelayed).length,
    connections,
    ...(relayed.length > 0 && { relayed }),
    refusals: pages.services.refusals.of(user),
  };
}
