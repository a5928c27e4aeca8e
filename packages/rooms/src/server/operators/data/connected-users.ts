/** The objects that `authenticate` has returned for the users who are connected to this server. */
import type { User } from '../../../app/rules.ts';
import type { ViewedUser } from '../../../operator/data/api.ts';
import type { Pages } from '../../connections/pages.ts';

const USER_LENGTH_MAX = 64 * 1024;

const usersWith = (pages: Pages, id: string): User[] =>
  pages.ofUser(id).flatMap((page) => page.login?.knownUser ?? []);

function asJson(_: string, value: unknown): unknown {
  if (value instanceof Set || value instanceof Map) return [...value];
  return typeof value === 'bigint' ? String(value) : value;
}

function textOf(user: User): string {
  try {
    const text = JSON.stringify(user, asJson);
    // A class may have its id in a getter, which JSON leaves out.
    if (text.length <= USER_LENGTH_MAX) return JSON.stringify({ ...JSON.parse(text), id: user.id });
  } catch {
    // The object is circular, as those of some database libraries are. Its id then stands for it.
  }
  return JSON.stringify({ id: user.id });
}

export function connectedUser(pages: Pages, id: string): ViewedUser | null {
  const user = usersWith(pages, id).at(-1);
  return user ? (JSON.parse(textOf(user)) as ViewedUser) : null;
}

/** JSON has no sets, dates or methods. So the rules get the original if the operator has not changed its copy. */
export function originalOf(pages: Pages, given: ViewedUser): User {
  const text = JSON.stringify(given);
  return usersWith(pages, given.id).findLast((user) => textOf(user) === text) ?? given;
}
