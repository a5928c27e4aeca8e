/**
 * A page of an earlier release does not say which fields of a write have its defaults (page-defaults.ts). Servers of that
 * release sent it the retired fields of a row, and accepted a write that returned them unchanged. Now a view withholds these
 * fields, so the page fills in its defaults, and the server cannot tell them from values that the user has chosen. They
 * come back in a `publish`, and in an `update` of a form that sends all its fields.
 *
 * So the unknown fields of such a write are left out, but only where the page could have been returning stored ones. That is
 * judged by what the user sees of the row, because the verdict must not tell which unknown fields the row has.
 * The page is told of them (connections/left-out-notices.ts).
 */
import { isPlainObject } from '@odradek/client/same-value';
import { lifted } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import { EACH_ITEM, UNKNOWN_FIELD } from '../../records/field-paths.ts';
import { updatedRow } from '../../records/updates.ts';
import type { Refused } from '../log/writes/write.ts';
import { parse } from './decode.ts';
import type { Candidate, Origin, Validated } from './gate.ts';
import { fieldOf, missing, PROBE, showsProbe, type Path } from './hidden-fields.ts';
import { validateUnderView } from './keep-unknown.ts';
import { bytesOf, knownPartOf, trySchema } from './known-row.ts';
import { workOf } from './metering.ts';
import { presentName } from './page-defaults.ts';
import { declaresPath } from './schema-fields.ts';
import type { Sight } from './views.ts';

const PROBES_MAX = 256;
const LOGGED_LENGTH_MAX = 200;

const LEFT_OUT =
  'a write has a field that the schema lacks, which is taken for a default and left out: its page does not name its defaults';

/** Whether a refusal may be due to such a default. */
export const mayHaveUnnamedDefaults = (
  { defaults }: Candidate,
  { errorName, reason }: Refused,
): boolean =>
  defaults === undefined && errorName === 'SchemaMismatch' && reason.startsWith(UNKNOWN_FIELD);

/** Returns `refusal` unless all unknown fields of the write may be left out. Fails as `validate` does. */
export async function validateWithoutUnnamedDefaults(
  origin: Origin,
  table: AnyTopic,
  write: Candidate,
  sight: Sight,
  refusal: Refused,
): Promise<Validated | Refused> {
  const paths = unknownPaths(origin, table, write, sight);
  const shown = parse(lifted(table, sight.shown).value);
  const mayBeReturned = (path: Path): boolean =>
    !sight.hides?.(String(path[0])) && isPlainObject(parentAt(shown, path));
  if (paths.length === 0 || !paths.every(mayBeReturned)) return refusal;
  const verdict = await validateUnderView(origin, table, withoutPaths(table, write, paths), sight);
  if ('content' in verdict) {
    const field = paths[0]!.join('.').slice(0, LOGGED_LENGTH_MAX);
    origin.services.warnings.warn(LEFT_OUT, { topic: table.name, field }, table.name);
    origin.onLeftOut?.(paths.map(nameOf));
  }
  return verdict;
}

/** The fields that an update of such a page removes in vain, because the schema does not read them and the row keeps them. */
export function unknownRemovals(
  { allowance }: Origin,
  table: AnyTopic,
  write: Candidate,
  { shown }: Sight,
): string[] {
  const { defaults, removed = [] } = write;
  if (defaults !== undefined || removed.length === 0 || table.value.schema === undefined) return [];
  const row = parse(lifted(table, shown).value);
  if (!isPlainObject(row)) return [];
  const names = removed.map((name) => presentName(table, write, name));
  const suspects = names.filter(
    (name) => !Object.hasOwn(row, name) && !declaresPath(table, [name]),
  );
  return suspects.slice(0, PROBES_MAX).filter((name) => {
    allowance?.take('work', workOf(table, shown.value!));
    const converted = trySchema(table, { ...row, [name]: PROBE });
    return converted !== undefined && !showsProbe(converted.value, new Set());
  });
}

const nameOf = (path: Path): string =>
  path.map((step) => (typeof step === 'number' ? EACH_ITEM : step)).join('.');

const parentAt = (value: unknown, path: Path): unknown => path.slice(0, -1).reduce(fieldOf, value);

/** The outermost fields of a write that the schema does not read, in the server's version. Empty if they cannot be found. */
function unknownPaths(
  { allowance }: Origin,
  table: AnyTopic,
  write: Candidate,
  { shown }: Sight,
): Path[] {
  const { value, headers, removed } = write;
  const work = workOf(table, value!) + (removed ? workOf(table, shown.value!) : 0);
  const onProbe = (): void => void allowance?.take('work', work);
  onProbe();
  try {
    // The row as it is shown has no unknown fields, so all that are found are those of the update.
    const row = removed ? updatedRow(table, shown, { value, headers, removed }) : write;
    const whole = lifted(table, row).value!;
    const known = parse(knownPartOf(table, whole, { probesMax: PROBES_MAX, onProbe }).bytes);
    const paths = [...missing(parse(whole), known, undefined, [])];
    return paths.filter((path) => parentAt(known, path) !== undefined);
  } catch {
    return [];
  }
}

/** The write keeps its version, so that its page can read the row. */
function withoutPaths(table: AnyTopic, write: Candidate, paths: readonly Path[]): Candidate {
  const input = parse(write.value);
  const writtenNames = new Map(
    Object.keys(Object(input)).map((name) => [presentName(table, write, name), name]),
  );
  for (const [first, ...inner] of paths) {
    const path = [writtenNames.get(String(first)) ?? first!, ...inner];
    const parent = parentAt(input, path);
    if (isPlainObject(parent)) Reflect.deleteProperty(parent, path.at(-1)!);
  }
  const { topic, room, key, headers, removed } = write;
  try {
    return { topic, room, key, headers, removed, value: bytesOf(table, input, write.value!) };
  } catch {
    // JSON cannot have a number such as 1e999 again, so the write is refused as it was.
    return write;
  }
}
