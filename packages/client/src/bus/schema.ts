/**
 * Validates values through Standard Schema (https://standardschema.dev), the common interface of validation libraries
 * such as zod, valibot and arktype. Only the parts of the interface that the client uses are declared here.
 */
import { rethrowAppError } from '@odradek/ports/errors';
import { SchemaMismatch } from '../errors/client-errors.ts';
import { orElse, whenKnown, type MaybePromise } from './maybe-promise.ts';

/** A schema of zod, valibot, arktype or any other library with Standard Schema. */
export interface StandardSchema<In = unknown, Out = In> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Out> | Promise<SchemaResult<Out>>;
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
  };
}

export type SchemaResult<Out> =
  | { readonly value: Out; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

const ISSUES_SHOWN_MAX = 3;

export const isSchema = (value: unknown): value is StandardSchema =>
  (typeof value === 'object' || typeof value === 'function') &&
  value !== null &&
  '~standard' in value;

/** Returns the value as the schema returns it. Throws `SchemaMismatch` with the first issues. */
export const validated = (
  schema: StandardSchema,
  value: unknown,
  subject: string,
): MaybePromise<unknown> =>
  whenKnown(
    orElse(() => schema['~standard'].validate(value), rethrowAppError),
    (result) => valueIn(result, subject),
  );

function valueIn(result: SchemaResult<unknown>, subject: string): unknown {
  if (result.issues === undefined) return result.value;
  const shown = result.issues.slice(0, ISSUES_SHOWN_MAX).map(describe).join('; ');
  const more = result.issues.length - ISSUES_SHOWN_MAX;
  throw new SchemaMismatch(`${subject}: ${shown}${more > 0 ? ` (and ${more} more)` : ''}`, {
    cause: result.issues,
  });
}

function describe({ message, path }: SchemaIssue): string {
  if (path === undefined || path.length === 0) return message;
  const keys = path.map((part) => String(typeof part === 'object' ? part.key : part));
  return `${keys.join('.')}: ${message}`;
}
