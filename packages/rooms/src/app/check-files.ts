/** Checks the option `files` of a topic or a table at the start. */
import { outputTypesOf } from '../queries/field-types.ts';
import { IndexedField } from '../queries/indexed-field.ts';
import type { AnyTopic } from './rules.ts';

const PATHS_MAX = 32;
const PATH = /^[^.[\]]+(?:\[\]|\.[^.[\]]+)*$/;

const isPath = (path: unknown): boolean => typeof path === 'string' && PATH.test(path);

export const declaresFiles = ({ files }: AnyTopic): boolean => (files?.length ?? 0) > 0;

export function checkedRetiredFiles(isRetired: boolean, topics: readonly AnyTopic[]): boolean {
  if (typeof isRetired !== 'boolean') throw new RangeError('`retiredFiles` must be true or false');
  const declaring = topics.find(declaresFiles);
  if (isRetired && declaring)
    throw new RangeError(`${declaring.name} declares \`files\`: remove those, or \`retiredFiles\``);
  return isRetired;
}

/** Throws RangeError. */
export function checkFiles({ name, value, files }: AnyTopic): void {
  if (files === undefined) return;
  if (!Array.isArray(files) || files.length > PATHS_MAX || !files.every(isPath))
    throw new RangeError(
      `${name}: \`files\` must list at most ${PATHS_MAX} fields, such as ['photo', 'images[]', 'cover.image']`,
    );
  if (value.format?.serde !== 'json') throw new RangeError(`${name}: \`files\` needs JSON values`);
  const list = files.find((path) => {
    const types = outputTypesOf(value, path);
    return types?.includes('array') && !types.includes('object');
  });
  if (list !== undefined)
    throw new RangeError(`${name}: \`files\` has ${list}, which is a list: write ${list}[]`);
  const missing = files.find((path) => IndexedField.of(value, path).effect === 'dropped');
  if (missing !== undefined)
    throw new RangeError(
      `${name}: \`files\` has ${missing}, which is not in the schema: check its spelling, and write [] behind each list`,
    );
}
