/**
 * A view takes hidden fields out of a row's stored form. Every reader then runs the schema, which would fill in a
 * default for such a field. So the shown row names these fields in a header, and readers take them out of the output.
 */
import { headerText } from './changes.ts';
import { HIDDEN_HEADER } from './keys.ts';
import type { Content } from './room-record.ts';

/** The fields of the schema's output that the reader of this record must not be shown. Most records have none. */
export function hiddenNamesOf(record: Pick<Content, 'headers'>): readonly string[] {
  const text = headerText(record, HIDDEN_HEADER);
  return text === undefined ? [] : (JSON.parse(text) as string[]);
}

/** The value that a user sees of a row. `output` is what the schema has made of the record's value. It is not changed. */
export function withoutHidden<Output>(output: Output, record: Pick<Content, 'headers'>): Output {
  if (record.headers.length === 0 || typeof output !== 'object' || output === null) return output;
  const names = hiddenNamesOf(record);
  if (names.length === 0) return output;
  const fields: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(output);
  for (const name of names) delete fields[name];
  return Object.create(Object.getPrototypeOf(output) as object | null, fields) as Output;
}
