/** Finds the indexes that cannot hold what their schema gives. */
import { outputTypesOf, type RowFormat } from './field-types.ts';
import { IndexedField } from './indexed-field.ts';
import { isList, isPath } from './paths.ts';
import { installed, isWords } from './search/hook.ts';

export interface FieldProblem {
  readonly field: string;
  /** What is wrong, and what to do about it. It continues a sentence that begins with the field. */
  readonly text: string;
  /** Whether no answer of the index could be right. Its queries are errors then. */
  readonly isFatal: boolean;
}

const isContainer = (type: string): boolean => type === 'array' || type === 'object';

export function problemOfField(
  format: RowFormat | undefined,
  name: string,
): FieldProblem | undefined {
  if (isWords(name)) {
    const text = installed.search?.problemOf(format, name);
    return text ? { field: name, text, isFatal: true } : undefined;
  }
  const field = IndexedField.of(format, name);
  const found = (text: string, isFatal: boolean): FieldProblem => ({ field: name, text, isFatal });
  if (field.effect === 'dropped')
    return found(
      `is not in the schema: check its spelling${isPath(name) ? ', and write [] behind each list' : ''}`,
      true,
    );
  const types = field.containers === undefined && format ? outputTypesOf(format, name) : undefined;
  if (field.containers === 'always' || (types?.length && types.every(isContainer)))
    return found(
      `is a list or an object, which has no order: name its items as ${name}[], or one of its fields as ${name}.field`,
      true,
    );
  if (field.isAsync)
    return field.effect === 'converted'
      ? found(
          'is converted by an asynchronous schema: make the schema of this field synchronous',
          true,
        )
      : found('is indexed as it is stored, because the schema is asynchronous', false);
  if (field.containers === 'sometimes' || types?.some(isContainer))
    return found('can be a list or an object, and counts as missing in such a row', false);
  if (field.hasChangingDefault)
    return found(
      'has a default that differs each time, and counts as missing in a row that does not store it: give old rows a fixed value with `migrate`',
      false,
    );
  if (types?.length === 0 && isList(name)) return found('is in no list of the schema', true);
  // Such a library may let a field through that its schema does not declare.
  if (types?.length === 0) return found('is not declared in the schema: check its spelling', false);
  return undefined;
}

/** Says why the queries with these fields are errors. */
export function whyUnusable(
  format: RowFormat | undefined,
  fields: readonly string[],
  subject: 'index' | 'filter' | 'grouping' = 'index',
): string | undefined {
  if (format?.schema === undefined) return undefined;
  const problem = fields.map((name) => problemOfField(format, name)).find((it) => it?.isFatal);
  return problem && `its ${subject} cannot work, because ${problem.field} ${problem.text}`;
}
