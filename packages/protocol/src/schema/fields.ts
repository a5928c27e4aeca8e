/**
 * Contains functions that declare the fields of a protocol message, such as a request or a response. Each declaration
 * is plain data: the field's type, its default value, and the versions in which it exists. Kafka generates code from
 * its JSON message definitions. Here no generator is needed, because TypeScript infers the message types from the
 * declarations.
 */
import type { ErrorCode } from '../error-codes.ts';
import type { Uuid } from '../ids.ts';

export interface FieldOptions {
  /** The first version that contains the field. */
  readonly since?: number;
  /** The last version that contains the field. */
  readonly until?: number;
  /** Whether the field can be null: in all versions, or since this version. */
  readonly nullable?: true | number;
  /** Value for a missing field. The default is 0, false, '', [] or a struct with default values. */
  readonly default?: boolean | number | string | null;
  /**
   * The tag of the field (KIP-482). Tagged fields follow at the end of their struct, and are sent only if they differ
   * from the default.
   */
  readonly tag?: number;
}

export type Kind =
  | { readonly type: ScalarType }
  | { readonly type: 'array'; readonly element: Kind }
  | { readonly type: 'struct'; readonly shape: Shape };

export type ScalarType =
  | 'boolean'
  | 'int8'
  | 'int16'
  | 'uint16'
  | 'int32'
  | 'uint32'
  | 'int64'
  | 'float64'
  | 'string'
  | 'uuid'
  | 'bytes'
  | 'records';

/**
 * `Out` is the type after decoding, and `In` is the type for encoding. An `Omissible` field may be left out for
 * encoding.
 */
export interface Field<Out = unknown, In = unknown, Omissible extends boolean = boolean> {
  readonly kind: Kind;
  readonly options: FieldOptions;
  /** Only for type inference. It never has a value. */
  readonly types?: { readonly out: Out; readonly in: In; readonly omissible: Omissible };
}

/** The fields in the order of the protocol. */
export type Shape = { readonly [name: string]: Field };

/**
 * The type of a decoded message. All versions of a message share one type. If a version does not have a field, decoding
 * returns the field's default value. Callers that need the difference have to check the version.
 */
export type BodyOf<S extends Shape> = {
  readonly [K in keyof S]: S[K] extends Field<infer Out, unknown> ? Out : never;
};

/** The type of the input for an encoder. Encoding ignores fields that the version does not have. */
export type InputOf<S extends Shape> = {
  readonly [K in keyof S as S[K] extends Field<unknown, unknown, true> ? never : K]: In<S[K]>;
} & {
  readonly [K in keyof S as S[K] extends Field<unknown, unknown, true> ? K : never]?:
    | In<S[K]>
    | undefined;
};

type In<F> = F extends Field<unknown, infer Input> ? Input : never;

/** Derives from the options `O` whether a field can be null and whether it may be left out for encoding. */
type Made<Out, In, O extends FieldOptions> = Field<
  O extends { nullable: true | number } ? Out | null : Out,
  O extends { nullable: true | number } ? In | null : In,
  O extends { default: unknown } | { since: number } | { until: number } | { tag: number }
    ? true
    : false
>;

type None = Record<never, never>;

/** Creates the function for one scalar type. */
const scalar =
  <Out, In = Out>(type: ScalarType) =>
  <const O extends FieldOptions = None>(options?: O): Made<Out, In, O> => ({
    kind: { type },
    options: options ?? {},
  });

export const boolean = /*@__PURE__*/ scalar<boolean>('boolean');
export const int8 = /*@__PURE__*/ scalar<number>('int8');
export const int16 = /*@__PURE__*/ scalar<number>('int16');
export const uint16 = /*@__PURE__*/ scalar<number>('uint16');
export const int32 = /*@__PURE__*/ scalar<number>('int32');
export const uint32 = /*@__PURE__*/ scalar<number>('uint32');
/** Exact up to 2^53, see Reader.int64. */
export const int64 = /*@__PURE__*/ scalar<number>('int64');
export const float64 = /*@__PURE__*/ scalar<number>('float64');
export const string = /*@__PURE__*/ scalar<string>('string');
export const uuid = /*@__PURE__*/ scalar<Uuid>('uuid');
/** Decoding returns a view of the frame. */
export const bytes = /*@__PURE__*/ scalar<Uint8Array>('bytes');
/**
 * Record batches. Decoding returns a view of the frame. An encoder also accepts several pieces, as a log returns
 * them, and copies none of them.
 */
export const records = /*@__PURE__*/ scalar<Uint8Array, Uint8Array | readonly Uint8Array[]>(
  'records',
);
export const errorCode = /*@__PURE__*/ scalar<ErrorCode>('int16');

/** An array of scalars (`array(string())`) or of structs (`array({ name: string() })`). */
export function array<Out, In, const O extends FieldOptions = None>(
  element: Field<Out, In>,
  options?: O,
): Made<readonly Out[], readonly In[], O>;
export function array<S extends Shape, const O extends FieldOptions = None>(
  element: S,
  options?: O,
): Made<readonly BodyOf<S>[], readonly InputOf<S>[], O>;
export function array(element: Field | Shape, options: FieldOptions = {}): Field {
  const kind: Kind = isField(element) ? element.kind : { type: 'struct', shape: element };
  return { kind: { type: 'array', element: kind }, options };
}

export const struct = <S extends Shape, const O extends FieldOptions = None>(
  shape: S,
  options?: O,
): Made<BodyOf<S>, InputOf<S>, O> => ({ kind: { type: 'struct', shape }, options: options ?? {} });

/**
 * The kind of a field is an object with a type. The shape of a struct contains fields, and no field named `kind` has
 * a `type`.
 */
function isField(element: Field | Shape): element is Field {
  return typeof (element as Field).kind?.type === 'string';
}
