/** Checks a topic's migrations at the start. Otherwise a mistake would show only when an old record is read. */
import type { FieldChanges } from '@odradek/client';
import { changesTo } from '@odradek/client/versions';
import { checkNames } from '@odradek/ports/options';
import type { AnyTopic } from './rules.ts';

type Check = (value: unknown) => boolean;

const isFunction: Check = (value) => typeof value === 'function';
const isText: Check = (value) => typeof value === 'string';
const objectOf =
  (check: Check): Check =>
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    Object.values(value).every(check);

const CHANGES: Readonly<Record<keyof FieldChanges, readonly [Check, string]>> = {
  rename: [objectOf(isText), "an object such as { old: 'new' }"],
  convert: [objectOf(isFunction), 'an object with functions'],
  add: [objectOf((value) => value !== undefined), 'an object with values'],
  remove: [(value) => Array.isArray(value) && value.every(isText), 'a list of names'],
  value: [isFunction, 'a function'],
  update: [isFunction, 'a function'],
};

/** Throws RangeError. */
export function checkVersions(topic: AnyTopic): void {
  const { name, version = 1, migrate = {} } = topic;
  const steps = typeof migrate === 'object' ? Object.keys(migrate).map(Number) : [NaN];
  if (steps.length !== version - 1 || steps.some((step, at) => step !== at + 2))
    throw new RangeError(
      `${name} has version ${version}, so \`migrate\` must be an object with one migration for each version from 2 up to that, and no other`,
    );
  for (const step of steps) {
    const subject = `${name}: \`migrate[${step}]\``;
    const changes = changesTo(topic, step);
    if (!objectOf(() => true)(changes))
      throw new RangeError(`${subject} must be a function or an object`);
    checkNames(subject, changes, Object.keys(CHANGES));
    for (const [kind, change] of Object.entries(changes)) {
      const [check, wanted] = CHANGES[kind as keyof FieldChanges];
      if (!check(change)) throw new RangeError(`${subject}: \`${kind}\` must be ${wanted}`);
    }
    if (topic.merge === 'fields' && changes.value && !changes.update)
      throw new RangeError(
        `${subject} needs whole rows, but old pages send single fields: use rename, convert, add and remove, or { value, update }`,
      );
  }
}
