/** Makes the app of a release, as its developer would write it. */
import type { Topic } from '@odradek/client';
import { childOf, defineApp, table, topic, type App } from '@odradek/rooms';
import { z } from 'zod';
import { defaultOf, nameOf, versionOf, visibleFields } from './model.ts';
import type { Field, Person, Question, Release, Value } from './model.ts';

export const ROOM = 'firm/7';

export type Staff = Topic<string, Value>;

function schemaOf(field: Field): z.ZodType {
  const text = field.isLowered ? z.string().toLowerCase() : z.string();
  return field.hasDefault ? text.default(defaultOf(field)) : text.optional();
}

export function topicOf(release: Release): Staff {
  const { fields, renames, indexes } = release;
  const options = {
    keep: 'latest',
    partitions: 1,
    value: z.object({
      owner: z.string(),
      state: z.enum(['open', 'closed']),
      ...Object.fromEntries(fields.map((field) => [field.name, schemaOf(field)])),
    }),
    indexes: Object.fromEntries(
      indexes.map((ids) => [ids.join('_'), ids.map((id) => nameOf(release, id))]),
    ),
    version: versionOf(release),
    migrate: Object.fromEntries(
      renames.map(({ from, to }, at) => [at + 2, { rename: { [from]: to } }]),
    ),
  };
  return topic('staff', options as never) as never;
}

/** No release changes this table. */
export const remarksOf = (staff: Staff): Staff =>
  table(staff as never, 'remarks', {
    value: z.object({ of: z.string(), text: z.string() }),
    indexes: { byRow: ['of'] },
  }) as never;

/** The options of `query` and `count`. */
export function optionsOf({ index, equals, order, limit }: Question, release: Release): never {
  const where = equals === undefined ? {} : { [nameOf(release, index[0]!)]: equals };
  return { index: index.join('_'), where, order, limit } as never;
}

/** The support's view lists what it shows, and the others list what they hide. */
function fieldsFor(person: Person, release: Release): true | object {
  const hidden = Object.values(release.hidden[person.role]);
  if (hidden.length === 0) return true;
  if (person.role !== 'support') return { except: hidden };
  return { only: ['owner', 'state', ...visibleFields(release, person).map(({ name }) => name)] };
}

export function appOf(release: Release, people: readonly Person[], limits: object): App {
  const view = (person: Person, { value }: { value: Value }): boolean | object =>
    (person.role === 'office' || value['state'] === 'open' || value['owner'] === person.id) &&
    fieldsFor(person, release);
  const staff = topicOf(release);
  const views = { staff: view, remarks: childOf(staff as never, 'of' as never) };
  return defineApp({
    topics: { staff, remarks: remarksOf(staff) },
    authenticate: (_, { token }) => structuredClone(people.find(({ id }) => id === token)),
    rooms: {
      'firm/:id': {
        read: () => true,
        write: { staff: () => true, remarks: () => true },
        view: views as never,
      },
    },
    limits,
  });
}
