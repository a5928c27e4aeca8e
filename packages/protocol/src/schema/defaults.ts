/**
 * Determines the default value of a field in a Kafka protocol message, and checks whether a value equals that default.
 */
import { ZERO_UUID } from '../ids.ts';
import type { Field, Kind } from './fields.ts';

/** All bodies share these values, so they must not be changed. */
export function defaultOf(field: Field): unknown {
  return field.options.default === undefined ? zeroOf(field.kind) : field.options.default;
}

/** Whether the input for an encoder may omit this field. The type `Made` (fields.ts) has the same rule. */
export function isOmissible({ options }: Field): boolean {
  return (
    options.default !== undefined ||
    options.since !== undefined ||
    options.until !== undefined ||
    options.tag !== undefined
  );
}

/** Tests whether a value is equal to the default of the field. */
export function defaultTest(field: Field): (value: unknown) => boolean {
  const absent = defaultOf(field);
  const { kind } = field;
  if (absent === null) return (value) => value === null;
  if (kind.type === 'array') return (value) => (value as readonly unknown[] | null)?.length === 0;
  if (kind.type === 'bytes') return (value) => (value as Uint8Array | null)?.length === 0;
  if (kind.type === 'struct') {
    const tests = Object.entries(kind.shape).map(
      ([name, inner]) => [name, defaultTest(inner)] as const,
    );
    return (value) =>
      tests.every(([name, test]) => {
        const inner = (value as Record<string, unknown>)[name];
        return inner === undefined || test(inner);
      });
  }
  return (value) => value === absent;
}

function zeroOf(kind: Kind): unknown {
  switch (kind.type) {
    case 'boolean':
      return false;
    case 'string':
      return '';
    case 'uuid':
      return ZERO_UUID;
    case 'bytes':
      return new Uint8Array(0);
    case 'records':
      return null;
    case 'array':
      return Object.freeze([]);
    case 'struct':
      return Object.freeze(
        Object.fromEntries(
          Object.entries(kind.shape).map(([name, field]) => [name, defaultOf(field)]),
        ),
      );
    default:
      return 0;
  }
}
