/** What an operator has typed into the editor. A field that was not touched keeps its stored value exactly. */
import type { FieldDescription } from '@odradek/rooms/operator';
import { fieldsOf, kindOf } from './columns.ts';
import { changedFields, fieldOf, hasFields, indented, parseJson, withFields } from './values.ts';
import type { Fields } from './values.ts';

export interface Input {
  readonly field: FieldDescription;
  /** Only `text` is taken as it is typed. The others are JSON. */
  readonly control: 'text' | 'number' | 'choice' | 'json';
  readonly choices: readonly unknown[];
  readonly initial: string;
  readonly typed?: string;
}

export type Draft =
  | { readonly mode: 'form'; readonly base: Fields; readonly inputs: readonly Input[] }
  | { readonly mode: 'json'; readonly text: string };

function inputOf(field: FieldDescription, value: unknown): Input {
  const kind = value == null ? field.kind : kindOf(value);
  const json = value === undefined ? '' : JSON.stringify(value);
  const choices = field.choices ?? (field.kind === 'boolean' ? [true, false] : []);
  if (choices.length > 0)
    return {
      field,
      control: 'choice',
      choices: [...new Set([...choices, ...(value === undefined ? [] : [value])])],
      initial: json,
    };
  // A stored value of the wrong type can only be corrected as JSON.
  const fits = kind === field.kind || field.kind === 'date' || field.kind === 'unknown';
  if (fits && (kind === 'string' || kind === 'date'))
    return { field, control: 'text', choices, initial: (value ?? '') as string };
  return { field, control: fits && kind === 'number' ? 'number' : 'json', choices, initial: json };
}

/** A value without fields has no form, and gets JSON. */
export function draftOf(
  value: unknown,
  known: readonly FieldDescription[],
  mode: Draft['mode'],
): Draft {
  const fields = fieldsOf(known, [value]);
  if (mode === 'json' || !hasFields(value) || fields.length === 0)
    return { mode: 'json', text: indented(value) };
  return { mode, base: value, inputs: fields.map((it) => inputOf(it, fieldOf(value, it.name))) };
}

export function blankValue(fields: readonly FieldDescription[]): Fields {
  const blanks: Fields = { string: '', boolean: false, list: [], object: {} };
  return withFields(
    {},
    fields
      .filter((it) => !it.isOptional)
      .map(({ name, kind, choices }) => [name, choices?.[0] ?? blanks[kind]]),
  );
}

function parsed({ field, control, typed = '' }: Input): unknown {
  if (control === 'text') return typed === '' && field.isOptional ? undefined : typed;
  if (typed.trim() === '') return undefined;
  if (control !== 'number' || typed === 'null') return parseJson(typed, `The field ${field.name}`);
  if (!Number.isFinite(Number(typed))) throw new Error(`The field ${field.name} needs a number.`);
  return Number(typed);
}

/** Throws an error for the operator if something typed cannot be read. */
export function valueOf(draft: Draft): unknown {
  if (draft.mode === 'form')
    return withFields(
      draft.base,
      draft.inputs
        .filter(({ typed }) => typed !== undefined)
        .map((it) => [it.field.name, parsed(it)]),
    );
  const value = parseJson(draft.text, 'The value');
  if (value === null)
    throw new Error('The value cannot be null, because that would delete the record.');
  return value;
}

/** Applies the changes from `original` to `mine` to what somebody else has stored in the meantime. */
export const merged = (original: unknown, mine: unknown, theirs: unknown): unknown =>
  hasFields(mine) && hasFields(theirs)
    ? withFields(
        theirs,
        changedFields(original, mine).map((name) => [name, fieldOf(mine, name)]),
      )
    : mine;
