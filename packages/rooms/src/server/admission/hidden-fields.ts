/**
 * Finds a field that a schema removes without looking at it, as `z.object` does with unknown ones. The rule would not
 * see it, and readers would get it all the same.
 *
 * A schema that converts may also lack a field because it has renamed it. So each missing field is tried with a value
 * that no declared field takes. It is hidden if the schema accepts that value, and shows it nowhere.
 */
import { UNKNOWN_FIELD } from '../../records/field-paths.ts';

const PROBE_NAME = 'odradek.probe';
export const PROBE = [[{ [PROBE_NAME]: [] }]];
const PROBES_MAX = 64;

export type Path = readonly (string | number)[];
export type Container = Record<string | number, unknown>;

export interface Suspects {
  /** What the user has sent, which for an update is only the changed fields, and what the schema has made of the record. */
  readonly written: unknown;
  readonly seen: unknown;
  /** These two parse the whole record and the row that it replaces. */
  readonly whole: () => unknown;
  readonly stored: () => unknown;
  /** Undefined if the schema refuses the value. */
  readonly convert: (value: unknown) => Promise<{ readonly value: unknown } | undefined>;
}

const isContainer = (value: unknown): value is Container =>
  typeof value === 'object' && value !== null;

const has = (value: unknown, name: string | number): boolean =>
  value instanceof Map ? value.has(name) : isContainer(value) && Object.hasOwn(value, name);

export const fieldOf = (value: unknown, name: string | number): unknown =>
  value instanceof Map
    ? value.get(name)
    : has(value, name)
      ? (value as Container)[name]
      : undefined;

/** Whether `seen` has all fields of `written`, as it nearly always does. */
export function showsAll(written: unknown, seen: unknown): boolean {
  if (written === seen || !isContainer(written)) return true;
  for (const name in written)
    if (!has(seen, name) || !showsAll(written[name], fieldOf(seen, name))) return false;
  return true;
}

/** Returns the reason for a refusal. What the stored row already has is left alone. */
export async function whyHidden(suspects: Suspects): Promise<string | undefined> {
  const { written, seen, whole, stored, convert } = suspects;
  const record = whole();
  const tried = new Set<string>();
  const kindOf = kindsIn(written, seen);
  for (const path of missing(written, seen, stored(), [])) {
    const kind = kindOf(path);
    if (tried.has(kind)) continue;
    if (tried.add(kind).size > PROBES_MAX)
      return `the schema removes or renames more than ${PROBES_MAX} fields`;
    const [parent, name] = [path.slice(0, -1).reduce(fieldOf, record) as Container, path.at(-1)!];
    // The same update has removed it again.
    if (!has(parent, name)) continue;
    const original = parent[name];
    parent[name] = PROBE;
    const converted = await convert(record);
    parent[name] = original;
    if (converted !== undefined && !showsProbe(converted.value, new Set()))
      return UNKNOWN_FIELD + JSON.stringify(path.join('.').slice(0, 200));
  }
  return undefined;
}

/**
 * Paths of one kind are tried only once. Items of a list may be different members of a union, so they are of one kind
 * only if they have the same fields, both before and after the schema.
 */
function kindsIn(written: unknown, seen: unknown): (path: Path) => string {
  const numbers = new Map<string, number>();
  const known = new Map<unknown, number>();
  const numberOf = (item: unknown, seenItem: unknown): number => {
    if (!isContainer(item)) return -1;
    if (!known.has(item)) {
      const names = JSON.stringify([namesOf(item), namesOf(seenItem)]);
      if (!numbers.has(names)) numbers.set(names, numbers.size);
      known.set(item, numbers.get(names)!);
    }
    return known.get(item)!;
  };
  return (path) => {
    let [inner, seenInner] = [written, seen];
    const steps = path.map((name) => {
      [inner, seenInner] = [fieldOf(inner, name), fieldOf(seenInner, name)];
      return typeof name === 'number' ? numberOf(inner, seenInner) : name;
    });
    return JSON.stringify(steps);
  };
}

export const namesOf = (value: unknown): string[] =>
  isContainer(value) && !Array.isArray(value) ? Object.keys(value).toSorted() : [];

export function* missing(
  written: unknown,
  seen: unknown,
  stored: unknown,
  path: Path,
): Generator<Path> {
  if (!isContainer(written)) return;
  for (const name of Array.isArray(written) ? written.keys() : Object.keys(written)) {
    const [value, before] = [written[name], fieldOf(stored, name)];
    if (!has(seen, name)) {
      if (before !== undefined && JSON.stringify(before) === JSON.stringify(value)) continue;
      yield [...path, name];
    }
    if (isContainer(value)) yield* missing(value, fieldOf(seen, name), before, [...path, name]);
  }
}

export function showsProbe(value: unknown, visited: Set<unknown>): boolean {
  if (typeof value === 'string') return value.includes(PROBE_NAME);
  if (!isContainer(value) || visited.has(value)) return false;
  visited.add(value);
  const inner = value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
  return has(value, PROBE_NAME) || inner.some((each) => showsProbe(each, visited));
}
