/** Checks the mutations of an app at the start. */
import type { Mutation } from '../mutations/api.ts';
import { checkVersions } from './check-versions.ts';
import type { AnyTopic } from './rules.ts';

/** Returns those of all patterns, by name. Throws RangeError. */
export function checkedMutations(
  rooms: Readonly<Record<string, { readonly mutations?: readonly Mutation[] }>>,
  topics: readonly AnyTopic[],
): Map<string, Mutation> {
  const all = new Map<string, Mutation>();
  for (const [pattern, { mutations = [] }] of Object.entries(rooms)) {
    if (!Array.isArray(mutations) || mutations.some((it) => typeof it?.encode !== 'function'))
      throw new RangeError(`rooms['${pattern}'].mutations must be a list of results of mutation()`);
    for (const mutation of mutations as readonly Mutation[]) {
      const { name, args, table: topic = mutation.topic } = mutation;
      if ((all.get(name) ?? mutation) !== mutation)
        throw new RangeError(`two different mutations have the name ${name}`);
      if (!topics.includes(topic))
        throw new RangeError(`the mutation ${name} changes ${topic.name}: add that to \`topics\``);
      checkVersions(args);
      all.set(name, mutation);
    }
  }
  return all;
}
