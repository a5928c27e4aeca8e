/**
 * Notes what the rule of a `childOf` reads of parents. A rule decides from its arguments alone. So if a parent changes only
 * in fields that the rule has never read, all its verdicts still hold, and the server need not read the children.
 */
import type { ChildRow, ParentLink } from '../../app/child-of.ts';
import { keyInTable } from '../../queries/tables.ts';
import type { LogRecord } from '../log/log-record.ts';

/** A rule that reads more, perhaps by computed names, counts as reading all. */
const FIELDS_MAX = 64;

interface Reads {
  fields: Set<string> | 'all';
  hasReadAuthor: boolean;
}

/** Returns a row's value as the schema returns it, and throws if it does not fit. */
export type ValueOf = (row: LogRecord) => unknown;

const readsByLink = /*@__PURE__*/ new WeakMap<ParentLink, Reads>();

function readsOf(link: ParentLink): Reads {
  if (!readsByLink.has(link)) readsByLink.set(link, { fields: new Set(), hasReadAuthor: false });
  return readsByLink.get(link)!;
}

const isPlain = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

/** The parent as the rule gets it. */
export function parentForRule(
  link: ParentLink,
  parent: LogRecord,
  valueOf: ValueOf,
): ChildRow<unknown, unknown, unknown>['parent'] {
  return {
    key: keyInTable(parent.key!),
    get author() {
      readsOf(link).hasReadAuthor = true;
      return parent.author;
    },
    get value() {
      return watchedValue(readsOf(link), () => valueOf(parent));
    },
  };
}

function watchedValue(reads: Reads, decode: () => unknown): unknown {
  const note = (name: string | symbol | undefined): void => {
    if (reads.fields === 'all') return;
    if (typeof name !== 'string' || reads.fields.add(name).size > FIELDS_MAX) reads.fields = 'all';
  };
  let value: unknown;
  try {
    value = decode();
  } finally {
    if (!isPlain(value)) note(undefined);
  }
  if (reads.fields === 'all') return value;
  return new Proxy(value as object, {
    get: (target, name) => (note(name), Reflect.get(target, name)),
    has: (target, name) => (note(name), Reflect.has(target, name)),
    getOwnPropertyDescriptor: (target, name) => (
      note(name),
      Reflect.getOwnPropertyDescriptor(target, name)
    ),
    ownKeys: (target) => (note(undefined), Reflect.ownKeys(target)),
  });
}

/** Whether the rule may decide otherwise than it has in this process, now that a parent has changed. */
export function differsForRule(
  link: ParentLink,
  before: LogRecord,
  after: LogRecord,
  valueOf: ValueOf,
): boolean {
  const { fields, hasReadAuthor } = readsOf(link);
  if (fields === 'all' || (hasReadAuthor && before.author !== after.author)) return true;
  if (fields.size === 0) return false;
  try {
    const one = valueOf(before);
    const other = valueOf(after);
    if (!isPlain(one) || !isPlain(other)) return true;
    return [...fields].some(
      (name) => name in one !== name in other || !isSame(one[name], other[name]),
    );
  } catch {
    return true;
  }
}

/** Instances of classes count as different, unless they are dates. */
function isSame(one: unknown, other: unknown): boolean {
  if (Object.is(one, other)) return true;
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  if (one instanceof Date && other instanceof Date) return one.getTime() === other.getTime();
  if (Array.isArray(one) && Array.isArray(other))
    return one.length === other.length && one.every((item, at) => isSame(item, other[at]));
  return isPlain(one) && isPlain(other) && isSame(Object.entries(one), Object.entries(other));
}
