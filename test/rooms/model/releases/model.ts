/** What the releases of an app declare, what a room holds, and what each user sees of it. It imports nothing. */
export const ROLES = ['office', 'sales', 'support'] as const;
export type Role = (typeof ROLES)[number];

export interface Person {
  readonly id: string;
  role: Role;
}

/** An optional text. Its id stays the same through renames, and no name is used twice. */
export interface Field {
  readonly id: string;
  readonly name: string;
  readonly hasDefault: boolean;
  /** Whether the schema converts it to lower case. */
  readonly isLowered: boolean;
}

export interface Release {
  readonly number: number;
  readonly fields: readonly Field[];
  /** Each one is the migration to a further version of the topic. */
  readonly renames: readonly { readonly from: string; readonly to: string }[];
  /** Each has ids of fields, or 'state'. */
  readonly indexes: readonly (readonly string[])[];
  /** By role, the ids of the hidden fields, each with the name that the view uses for it. That may be an earlier one. */
  readonly hidden: Readonly<Record<Role, Readonly<Record<string, string>>>>;
}

export interface Row {
  readonly version: number;
  readonly owner: string;
  readonly state: 'open' | 'closed';
  /** By the id of the field. It can have fields that the running release lacks. */
  readonly values: Readonly<Record<string, string>>;
}

/** A row's value as a page shows it. */
export type Value = Readonly<Record<string, string>>;

export interface Question {
  readonly index: readonly string[];
  /** The value of the index's first field. */
  readonly equals: string | undefined;
  readonly order: 'asc' | 'desc';
  readonly limit: number;
}

export const versionOf = ({ renames }: Release): number => 1 + renames.length;
export const defaultOf = ({ id }: Field): string => `c-default-of-${id}`;

export const nameOf = ({ fields }: Release, id: string): string =>
  fields.find((field) => field.id === id)?.name ?? id;

export const visibleFields = (release: Release, { role }: Person): Field[] =>
  release.fields.filter(({ id }) => !(id in release.hidden[role]));

/** What the schema makes of a field. A `publish` stores that. */
export function outputOf(field: Field, stored: string | undefined): string | undefined {
  const text = stored ?? (field.hasDefault ? defaultOf(field) : undefined);
  return field.isLowered ? text?.toLowerCase() : text;
}

/** Everybody sees the open rows and their own, and the office sees all. Nobody sees a row of a later version. */
export function seenBy(
  person: Person,
  release: Release,
  rows: ReadonlyMap<string, Row>,
): Map<string, Value> {
  const seen = new Map<string, Value>();
  for (const [key, { version, owner, state, values }] of rows) {
    if (version > versionOf(release)) continue;
    if (person.role !== 'office' && state !== 'open' && owner !== person.id) continue;
    const value: Record<string, string> = { owner, state };
    for (const field of visibleFields(release, person)) {
      const text = outputOf(field, values[field.id]);
      if (text !== undefined) value[field.name] = text;
    }
    seen.set(key, value);
  }
  return seen;
}

/** Returns all rows, whatever the limit. A row needs the index's first field, and a later field that is missing comes first. */
export function answerTo(
  { index, equals, order }: Question,
  release: Release,
  seen: ReadonlyMap<string, Value>,
): [string, Value][] {
  const names = index.map((id) => nameOf(release, id));
  const placeOf = ([key, value]: [string, Value]): string =>
    [...names.map((name) => value[name] ?? ''), key].join('\0');
  const rows = [...seen]
    .filter(([, value]) => value[names[0]!] !== undefined)
    .filter(([, value]) => equals === undefined || value[names[0]!] === equals)
    .sort((one, other) => (placeOf(one) < placeOf(other) ? -1 : 1));
  return order === 'desc' ? rows.reverse() : rows;
}

/** Each key and each stored text can be found in any bytes. */
export const keyOf = (number: number): string => `row-${number};`;
export const textOf = (letter: string, number: number): string => `${letter}-secret-${number};`;
export const secretsIn = (text: string): string[] => text.match(/(row|secret)-\d+;/g) ?? [];
export const isKey = (secret: string): boolean => secret.startsWith('row');
