/** Checks the arguments that the app's server code gives to the methods of a room. */
import type { AnyTopic, User } from '../../app/rules.ts';
import { topicOrTable } from '../../app/tables.ts';
import { splitName, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import { problemOfKey } from '../../records/keys.ts';
import { PAGE_RECORDS_MAX } from '../../wire/messages.ts';
import type { ServerQueryOptions } from '../api.ts';
import type { Services } from '../services.ts';

export function topicOf({ app }: Services, topic: { readonly name: string } | string): AnyTopic {
  const name = typeof topic === 'string' ? topic : topic?.name;
  const found = topicOrTable(app, name);
  if (found === undefined)
    throw new RangeError(`the app has no topic ${JSON.stringify(name)}: add it to \`topics\``);
  return found;
}

export function checkLast(last: number): void {
  if (!(Number.isInteger(last) && last >= 1 && last <= PAGE_RECORDS_MAX))
    throw new RangeError(`\`last\` is ${last}: use 1 to ${PAGE_RECORDS_MAX}`);
}

export function checkUser(user: User | undefined): void {
  if (typeof user?.id !== 'string' || user.id === '')
    throw new TypeError('`user` must be a user with an `id`, as `authenticate` returns it');
}

/** Undefined only if the options do not name a user. A visitor who is not logged in must not get all rows. */
export function userIn(options: ServerQueryOptions | undefined): User | undefined {
  if (!namesUser(options)) return undefined;
  checkUser(options!.user);
  return options!.user;
}

export function namesUser(options: ServerQueryOptions | undefined): boolean {
  if ('user' in Object(options)) return true;
  // A user without braces, or a name such as `asUser` or `userId`.
  const stray = Object.keys(Object(options)).find((name) => /^id$|user/i.test(name));
  if (stray === undefined) return false;
  throw new RangeError(`\`${stray}\` is not an option: to read as a user, pass { user }`);
}

export function checkAuthor(author: unknown): void {
  if (author !== null && typeof author !== 'string')
    throw new RangeError('`author` must be the id of a user');
}

export function storedKeyIn({ name, keep }: AnyTopic, key: string | null): string | null {
  if (keep !== 'latest') return key;
  const [, table] = splitName(name);
  if (table === '' && tableOfKey(key) !== '')
    throw new RangeError(`a key of ${name} cannot begin like that of a table`);
  if (table === '') return key;
  if (typeof key !== 'string') throw new RangeError(`a row of ${name} needs a text as its key`);
  return storedKeyOf(table, key);
}

/** Returns the stored key. */
export function checkedKey(topic: AnyTopic, key: string): string {
  const { name, keep } = topic;
  if (keep !== 'latest') throw new RangeError(`${name} has events, not rows`);
  const problem = problemOfKey(typeof key === 'string' ? key : '');
  if (problem !== undefined) throw new RangeError(problem);
  return storedKeyIn(topic, key)!;
}
