/** Checks the indexes of a topic or a table at the start. */
import { problemOfField } from '../queries/index-problems.ts';
import { IndexedField } from '../queries/indexed-field.ts';
import { isList, nameInWhere } from '../queries/paths.ts';
import { isWords } from '../queries/search/hook.ts';
import type { AnyTopic } from './rules.ts';

/** Each index costs every write of a row. */
export const INDEXES_MAX = 16;
export const INDEX_FIELDS_MAX = 8;
const FIELD_LENGTH_MAX = 64;

const isField = (field: unknown): boolean =>
  typeof field === 'string' && field !== '' && (field.length <= FIELD_LENGTH_MAX || isWords(field));

/** Throws RangeError. */
export function checkIndexes({ name, keep, value, indexes }: AnyTopic): void {
  if (indexes === undefined) return;
  if (typeof indexes !== 'object' || Array.isArray(indexes))
    throw new RangeError(`${name}: \`indexes\` must be an object such as { byState: ['state'] }`);
  if (keep !== 'latest' || value.format?.serde !== 'json')
    throw new RangeError(`${name}: \`indexes\` need JSON with keep: 'latest'`);
  if (Object.keys(indexes).length > INDEXES_MAX)
    throw new RangeError(`${name} may have ${INDEXES_MAX} indexes`);
  for (const [index, fields] of Object.entries(indexes)) {
    const count = Array.isArray(fields) && fields.every(isField) ? new Set(fields).size : 0;
    if (count === 0 || count !== fields.length || count > INDEX_FIELDS_MAX)
      throw new RangeError(
        `${name}: the index ${index} must list 1 to ${INDEX_FIELDS_MAX} different fields, each with a name of at most ${FIELD_LENGTH_MAX} characters`,
      );
    if (fields.filter(isList).length > 1)
      throw new RangeError(`${name}: only one field of the index ${index} may go through a list`);
    if (fields.slice(1).some(isWords))
      throw new RangeError(`${name}: words() must be the first field of the index ${index}`);
    if (isWords(fields[0]) && fields.slice(1).map(nameInWhere).includes('words'))
      throw new RangeError(
        `${name}: the index ${index} cannot have words() and a field named words`,
      );
    // This notes the defaults, so that `slipsOfIndexes` can tell later whether they depend on the time.
    for (const field of fields) IndexedField.of(value, field);
  }
}

export interface IndexSlip {
  readonly message: string;
  readonly topic: string;
  readonly index: string;
  readonly problem: string;
}

/** The indexes that cannot hold what the schema gives. They do not stop an app, because earlier releases accepted them. */
export function slipsOfIndexes({ name: topic, value, indexes = {} }: AnyTopic): IndexSlip[] {
  return Object.entries(indexes).flatMap(([index, fields]) =>
    fields.flatMap((field) => {
      IndexedField.of(value, field).checkDefault();
      const found = problemOfField(value, field);
      if (found === undefined) return [];
      const message = found.isFatal
        ? 'an index has a field that it cannot hold, so its queries fail'
        : 'an index has a field that it cannot hold for all rows';
      return { message, topic, index, problem: `${field} ${found.text}` };
    }),
  );
}
