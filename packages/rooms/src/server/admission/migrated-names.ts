/** Follows the name of a field through a topic's migrations. A view does not say which version its names are of. */
import { fieldOf } from '@odradek/client/same-value';
import { changesTo, type FieldChanges } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';

/** What the migrations declare about a name, in whichever version a field has had it. */
export interface Trail {
  /** The other names that such fields have now. */
  readonly successors: readonly string[];
  /** Whether a migration renames or removes a field of this name. */
  readonly isMigrated: boolean;
  /** Whether a migration then gives the name to another field. */
  readonly isReused: boolean;
  /** For each migration, the names that such fields have after its `rename`. */
  readonly steps: readonly (readonly string[])[];
}

const TRAILS_MAX = 256;
const trailsByTopic = /*@__PURE__*/ new WeakMap<AnyTopic, Map<string, Trail>>();

export function trailOf(topic: AnyTopic, name: string): Trail {
  let trails = trailsByTopic.get(topic);
  if (trails === undefined || trails.size >= TRAILS_MAX) {
    trails = new Map();
    trailsByTopic.set(topic, trails);
  }
  if (!trails.has(name)) trails.set(name, follow(topic, name));
  return trails.get(name)!;
}

function follow(topic: AnyTopic, name: string): Trail {
  const steps: string[][] = [];
  let carried: string[] = [];
  let isMigrated = false;
  let isReused = false;
  for (let version = 2; version <= (topic.version ?? 1); version++) {
    const changes = changesTo(topic, version);
    const { rename = {}, remove = [] } = changes;
    const renamed = (old: string): string => (fieldOf(rename, old) as string | undefined) ?? old;
    const names = [...new Set([name, ...carried].map(renamed))];
    steps.push(names);
    carried = names.filter((it) => !remove.includes(it));
    isMigrated ||= renamed(name) !== name;
    isReused ||= isMigrated && Object.keys(rename).some((it) => it !== name && rename[it] === name);
    isMigrated ||= remove.includes(name);
  }
  const successors = carried.filter((it) => it !== name);
  return { successors, isMigrated, isReused, steps };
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
  steps[version - 2]!;

/** Whether a view has this field among its `names`, perhaps as a later migration has renamed it. */
export const isAmong = (topic: AnyTopic, field: string, names: readonly string[]): boolean =>
  [field, ...trailOf(topic, field).successors].some((it) => names.includes(it));

const getsRows = ({ value, add = {} }: FieldChanges): boolean =>
  value !== undefined || Object.values(add).some((it) => typeof it === 'function');
