/** Follows the name of a field through a topic's migrations. A view does not say which version its names are of. */
import { fieldOf, isPlainObject, type Fields } from '@odradek/client/same-value';
import { changesTo, lifted, versionOf, withChanges } from '@odradek/client/versions';
import type { FieldChanges, Valued } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import { inputOf } from './known-row.ts';

/** Values that are put into a field, to see what a function does with it. */
const SAMPLES = [7, '7', Object.freeze({}), Object.freeze([])];

/** What the migrations declare about a name, in whichever version a field has had it. */
export interface Trail {
  /** The other names that such fields have now. */
  readonly successors: readonly string[];
  /** Whether a migration renames or removes a field of this name. */
  readonly isMigrated: boolean;
  /** Whether a migration then gives the name to another field. */
  readonly isReused: boolean;
  /** Whether a migration has a function that gets whole rows. */
  readonly hasFunction: boolean;
  /** For each migration, the names that such fields have after its `rename`. */
  readonly steps: readonly Step[];
}

interface Step {
  readonly version: number;
  readonly changes: FieldChanges;
  readonly names: readonly string[];
}

export function trailOf(topic: AnyTopic, name: string): Trail {
  const steps: Step[] = [];
  let carried: string[] = [];
  let isMigrated = false;
  let isReused = false;
  for (let version = 2; version <= (topic.version ?? 1); version++) {
    const changes = changesTo(topic, version);
    const { rename = {}, remove = [] } = changes;
    const renamed = (old: string): string => (fieldOf(rename, old) as string | undefined) ?? old;
    const names = [...new Set([name, ...carried].map(renamed))];
    steps.push({ version, changes, names });
    carried = names.filter((it) => !remove.includes(it));
    isMigrated ||= renamed(name) !== name;
    isReused ||= isMigrated && Object.keys(rename).some((it) => it !== name && rename[it] === name);
    isMigrated ||= remove.includes(name);
  }
  const successors = carried.filter((it) => it !== name);
  const hasFunction = steps.some(({ changes }) => getsRows(changes));
  return { successors, isMigrated, isReused, hasFunction, steps };
}

/** Whether the function of a migration may have moved the field to a place that no declaration tells. */
export function mayBeMoved(topic: AnyTopic, record: Valued, trail: Trail): boolean {
  return trialsOf(topic, record, trail).some((trial) => !leavesInPlace(trial));
}

/** The versions whose migrations have a function that gets whole rows. */
export function versionsWithFunctions(topic: AnyTopic): number[] {
  const versions: number[] = [];
  for (let version = 2; version <= (topic.version ?? 1); version++)
    if (getsRows(changesTo(topic, version))) versions.push(version);
  return versions;
}

/** The names that the fields of a trail have when the function of the migration to `version` gets them. */
export const namesAt = ({ steps }: Trail, version: number): readonly string[] =>
  steps[version - 2]!.names;

/** One migration with a function, and the name that the field has in it. */
interface Trial {
  readonly changes: FieldChanges;
  readonly name: string;
  /** Makes a row for the migration. */
  readonly rowOf: () => unknown;
}

function trialsOf(topic: AnyTopic, record: Valued, { steps }: Trail): Trial[] {
  return steps.flatMap(({ version, changes, names }) => {
    if (!getsRows(changes)) return [];
    // A row that was written later has to stand in for one that the migration could get.
    const bytes = lifted(topic, record, Math.max(version - 1, versionOf(record))).value!;
    return names.map((name) => ({ changes, name, rowOf: () => inputOf(topic, bytes) }));
  });
}

const isFunction = (value: unknown): value is (object: Fields) => unknown =>
  typeof value === 'function';

const getsRows = ({ value, add = {} }: FieldChanges): boolean =>
  value !== undefined || Object.values(add).some(isFunction);

/** True if the functions keep the field under its name, or never read it. One run that shows this is enough. */
function leavesInPlace({ changes, name, rowOf }: Trial): boolean {
  const { rename = {}, convert = {}, add = {}, remove = [], value: migrate } = changes;
  const isRemoved = remove.includes(name);
  if (!isRemoved && migrate === undefined) return true;
  return [undefined, ...SAMPLES].some((sample) => {
    try {
      const row = isRemoved
        ? withChanges(rowOf(), { rename, convert })
        : withChanges(rowOf(), changes, add);
      if (!isPlainObject(row)) return false;
      const watched = watch(row, name, sample ?? fieldOf(row, name));
      if (watched === undefined) return false;
      if (isRemoved) {
        for (const added of Object.values(add)) if (isFunction(added)) added(row);
        return !watched.wasRead;
      }
      const result = migrate!(row);
      return !watched.wasRead || (isPlainObject(result) && fieldOf(result, name) !== undefined);
    } catch {
      return false;
    }
  });
}

/** Gives the row a field that notes when it is read. Undefined if there is no value for it. */
function watch(row: Fields, name: string, value: unknown): { wasRead: boolean } | undefined {
  if (value === undefined) return undefined;
  const watched = { wasRead: false };
  Object.defineProperty(row, name, {
    configurable: true,
    enumerable: true,
    get() {
      watched.wasRead = true;
      return value;
    },
    set(next: unknown) {
      value = next;
    },
  });
  return watched;
}
