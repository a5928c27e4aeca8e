/**
 * Takes the fields that a schema does not have out of a value. They are found as in hidden-fields.ts, but many at a time.
 * A mistake would lose data here, so a field goes only if readers also get the same without it.
 */
import { isSameValue } from '@odradek/client/same-value';
import type { AnyTopic } from '../../app/rules.ts';
import {
  PROBE,
  fieldOf,
  missing,
  namesOf,
  showsProbe,
  type Container,
  type Path,
  type Suspects,
} from './hidden-fields.ts';
import { declaresPath } from './schema-fields.ts';

const PROBES_MAX = 256;
/** As many as a view spends on a stored row. */
const FURTHER_PROBES_MAX = 2048;
const SHAPES_MAX = 256;
const SHAPE_LENGTH_MAX = 8192;

/** By topic and by the shape of an object, the fields that the schema renames. Otherwise each write would try them again. */
const renamedByTopic = /* @__PURE__ */ new WeakMap<object, Map<string, Set<string>>>();

/** A field of all objects that have the same path, apart from positions in lists, and the same fields. */
interface Field {
  readonly shape: string;
  readonly name: string;
  readonly parents: readonly Container[];
}

export interface Dropped {
  /** Undefined if no field was dropped. */
  readonly value: unknown;
  /** False if the schema renames too many fields to try them all. */
  readonly isComplete: boolean;
}

/** The schema's output. Undefined if it refuses the value. */
export type Converted = { readonly value: unknown } | undefined;

/** Yields each value on which the schema has to be run, and takes the result. So it serves callers that cannot wait, too. */
type Trials<Result> = Generator<unknown, Result, Converted>;

export interface Search {
  /** The schema's input, from which the fields are deleted, and its output. */
  readonly record: unknown;
  readonly seen: unknown;
  /** The fields that may be unknown. */
  readonly paths: Iterable<Path>;
  readonly probesMax: number;
}

/** For a write. What the stored row already has is left alone. */
export async function withoutUnknownFields(topic: AnyTopic, suspects: Suspects): Promise<Dropped> {
  const { written, seen, convert } = suspects;
  const record = suspects.whole();
  const paths = [...missing(written, seen, suspects.stored(), [])];
  const run = async (tried: readonly Path[], probesMax: number): Promise<Dropped> => {
    const search = dropUnknownFields(topic, { record, seen, paths: tried, probesMax });
    let step = search.next();
    while (!step.done) step = search.next(await convert(step.value));
    return step.value;
  };
  const first = await run(paths, PROBES_MAX);
  if (first.isComplete) return first;
  const undeclared = paths.filter((path) => !declaresPath(topic, path));
  const { value = first.value, isComplete } = await run(undeclared, FURTHER_PROBES_MAX);
  return { value, isComplete };
}

export function* dropUnknownFields(topic: object, search: Search): Trials<Dropped> {
  const { record, seen, probesMax } = search;
  const renamed = renamedByTopic.get(topic) ?? new Map<string, Set<string>>();
  renamedByTopic.set(topic, renamed);
  let [probes, hasDropped] = [0, false];

  function* convertWith(fields: readonly Field[], value: unknown): Trials<Converted> {
    const originals = fields.flatMap(({ name, parents }) =>
      parents.map((parent) => ({ parent, name, original: parent[name] })),
    );
    for (const { parent, name } of originals) parent[name] = value;
    const converted = yield record;
    for (const { parent, name, original } of originals) parent[name] = original;
    return converted;
  }
  function* areHidden(fields: readonly Field[]): Trials<boolean> {
    const probed = yield* convertWith(fields, PROBE);
    if (probed === undefined || showsProbe(probed.value, new Set())) return false;
    const without = yield* convertWith(fields, undefined);
    if (without === undefined) return false;
    if (isSameValue(probed.value, seen) && isSameValue(without.value, seen)) return true;
    const again = (yield record)?.value;
    return agrees(probed.value, seen, again) && agrees(without.value, seen, again);
  }
  function* drop(fields: readonly Field[]): Trials<void> {
    if (fields.length === 0 || ++probes > probesMax) return;
    if (yield* areHidden(fields)) {
      hasDropped = true;
      for (const { name, parents } of fields) for (const parent of parents) delete parent[name];
    } else if (fields.length > 1) {
      yield* drop(fields.slice(0, fields.length >> 1));
      yield* drop(fields.slice(fields.length >> 1));
    } else if (fields[0]!.shape.length <= SHAPE_LENGTH_MAX) {
      const { shape, name } = fields[0]!;
      if (renamed.size >= SHAPES_MAX) renamed.clear();
      renamed.set(shape, (renamed.get(shape) ?? new Set<string>()).add(name));
    }
  }

  // Outer fields first, because they take the inner ones with them.
  const byDepth: Path[][] = [];
  for (const path of search.paths)
    if (typeof path.at(-1) === 'string') (byDepth[path.length] ??= []).push(path);
  for (const paths of Object.values(byDepth))
    yield* drop(
      fieldsAt(paths, record, seen).filter(({ shape, name }) => !renamed.get(shape)?.has(name)),
    );
  return { value: hasDropped ? record : undefined, isComplete: probes <= probesMax };
}

/** Whether `value` is as `seen`, except where a second run of the schema differs, too, as a random default does. */
export function agrees(value: unknown, seen: unknown, again: unknown): boolean {
  if (isSameValue(seen, again)) return isSameValue(value, seen);
  const names = typeof seen === 'object' && seen !== null ? Object.keys(seen) : [];
  return names.every((name) =>
    agrees(fieldOf(value, name), fieldOf(seen, name), fieldOf(again, name)),
  );
}

function fieldsAt(paths: readonly Path[], record: unknown, seen: unknown): Field[] {
  const byShape = new Map<string, Map<string, Container[]>>();
  const byParent = new Map<Container, Map<string, Container[]>>();
  for (const path of paths) {
    const [outer, name] = [path.slice(0, -1), path.at(-1) as string];
    const parent = outer.reduce(fieldOf, record) as Container;
    if (fieldOf(parent, name) === undefined) continue;
    if (!byParent.has(parent)) {
      const steps = outer.map((step) => (typeof step === 'number' ? 0 : step.slice(0, 100)));
      const shape = JSON.stringify([steps, namesOf(parent), namesOf(outer.reduce(fieldOf, seen))]);
      if (!byShape.has(shape)) byShape.set(shape, new Map());
      byParent.set(parent, byShape.get(shape)!);
    }
    const byName = byParent.get(parent)!;
    if (!byName.has(name)) byName.set(name, []);
    byName.get(name)!.push(parent);
  }
  return [...byShape].flatMap(([shape, byName]) =>
    Array.from(byName, ([name, parents]) => ({ shape, name, parents })),
  );
}
