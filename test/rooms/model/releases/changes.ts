/** The table of the changes from one release to the next. An entry returns undefined if it finds nothing to change. */
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import { ROLES, type Field, type Release } from './model.ts';

const FIELDS_MAX = 6;
const INDEXES_MAX = 5;

type Change = (release: Release, random: SeededRandom) => Partial<Release> | undefined;

const fieldOf = (id: string): Field => ({ id, name: id, hasDefault: false, isLowered: false });

/** Two roles lack equally many fields, but not the same ones. */
export const FIRST_RELEASE: Release = {
  number: 1,
  fields: ['salary', 'phone', 'title'].map(fieldOf),
  renames: [],
  indexes: [['state', 'salary'], ['phone']],
  hidden: { office: {}, sales: { salary: 'salary' }, support: { phone: 'phone' } },
};

function withField(release: Release, field: Field, changes: Partial<Field>): Partial<Release> {
  return { fields: release.fields.map((it) => (it === field ? { ...it, ...changes } : it)) };
}

function mapHidden(
  { hidden }: Release,
  change: (names: Record<string, string>, role: string) => unknown,
): Release['hidden'] {
  const copy = structuredClone(hidden);
  for (const role of ROLES) change(copy[role], role);
  return copy;
}

export const CHANGES: Readonly<Record<string, Change>> = {
  'new field'(release, random) {
    if (release.fields.length === FIELDS_MAX) return undefined;
    const field = { ...fieldOf(`field${release.number}`), hasDefault: random.happens(0.3) };
    return {
      fields: [...release.fields, field],
      hidden: mapHidden(release, (names) => random.happens(0.4) && (names[field.id] = field.name)),
    };
  },
  'retired field'(release, random) {
    if (release.fields.length <= 2) return undefined;
    const { id } = random.pick(release.fields);
    return {
      fields: release.fields.filter((field) => field.id !== id),
      indexes: release.indexes.filter((index) => !index.includes(id)),
      hidden: mapHidden(release, (names) => delete names[id]),
    };
  },
  'renamed field'(release, random) {
    const field = random.pick(release.fields);
    const name = `${field.id}In${release.number}`;
    const isViewUpdated = random.happens(0.5);
    return {
      ...withField(release, field, { name }),
      renames: [...release.renames, { from: field.name, to: name }],
      hidden: mapHidden(release, (names) => {
        if (isViewUpdated && field.id in names) names[field.id] = name;
      }),
    };
  },
  'hidden field'(release, random) {
    const { id, name } = random.pick(release.fields);
    const chosen = random.pick(ROLES);
    return { hidden: mapHidden(release, (names, role) => role === chosen && (names[id] = name)) };
  },
  'revealed field'(release, random) {
    const chosen = random.pick(ROLES);
    const [id] = random.shuffled(Object.keys(release.hidden[chosen]));
    if (id === undefined) return undefined;
    return { hidden: mapHidden(release, (names, role) => role === chosen && delete names[id]) };
  },
  'other default'(release, random) {
    const field = random.pick(release.fields);
    return withField(release, field, { hasDefault: !field.hasDefault });
  },
  'other conversion'(release, random) {
    const field = random.pick(release.fields);
    return withField(release, field, { isLowered: !field.isLowered });
  },
  'new index'({ fields, indexes }, random) {
    const ids = random.shuffled(fields.map(({ id }) => id)).slice(0, 1 + random.below(2));
    const index = random.happens(0.5) ? ['state', ...ids] : ids;
    if (indexes.length === INDEXES_MAX || indexes.some((it) => it.join() === index.join()))
      return undefined;
    return { indexes: [...indexes, index] };
  },
  'dropped index': ({ indexes }, random) =>
    indexes.length === 0 ? undefined : { indexes: random.shuffled(indexes).slice(1) },
};
