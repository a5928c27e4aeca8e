/**
 * Tells whether a schema without Standard JSON Schema refuses a field for its name, as a strict object does. Such a schema
 * reports the same issues whatever the value is, and the same as for a name that no app uses.
 */
import type { Schema } from '../../queries/schema-parts.ts';
import { PROBE } from './hidden-fields.ts';

const UNUSED_NAME = 'odradekUnusedName';
const VALUES = [undefined, PROBE, 1, 'a', true];

/** `json` is a valid row without the field. */
export function refusesName(schema: Schema, json: string, name: string): boolean {
  const expected = issuesWith(schema, json, UNUSED_NAME, PROBE)?.split(UNUSED_NAME).join(name);
  return (
    expected !== undefined &&
    VALUES.every((value) => issuesWith(schema, json, name, value) === expected)
  );
}

/** Undefined unless the schema reports issues at once. */
function issuesWith(
  schema: Schema,
  json: string,
  name: string,
  value: unknown,
): string | undefined {
  try {
    const result = schema['~standard'].validate({ ...JSON.parse(json), [name]: value });
    if (result instanceof Promise) return void result.catch(() => {});
    return (
      result.issues && Array.from(result.issues, (it) => `${it.path?.length} ${it.message}`).join()
    );
  } catch {
    return undefined;
  }
}
