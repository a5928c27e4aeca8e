/** Describes the options of a function as data, for `checkOptions`. */

/**
 * What the value of an option may be. Most kinds are what `typeof` says. The others are:
 *
 * - `numeric`: a number, or a string that is one, such as `process.env.PORT`. Use it only where such a string works.
 * - `truthy`: a boolean, or one of 0, 1, '', '1' and 'true'. Most other values only warn, because they count as true.
 *   Use it only where the code tests for truthiness.
 * - `choice`: a string, or `false` as in `isProduction && 'gzip'`. Use it only where `false` works.
 * - `list`: an array, or another iterable object
 * - `array`: an array, for code that would take another iterable for an empty object
 * - `object`: an object that is not an array
 * - `record`: an object whose keys are read. A Map, a Headers object and a promise have none, so they are refused.
 * - `bytes`: a Uint8Array. Strings and lists of numbers pass too, because they can be encoded.
 * - `url`: a string or a URL object
 * - `any`: every value, because the function takes all values or checks this one itself
 */
export type ValueKind =
  | 'string'
  | 'choice'
  | 'number'
  | 'numeric'
  | 'boolean'
  | 'truthy'
  | 'function'
  | 'list'
  | 'array'
  | 'object'
  | 'record'
  | 'bytes'
  | 'url'
  | 'any';

/** One kind of value, a table for an object with options of its own, or a list of alternatives. */
export type Expected = ValueKind | AnyTable | readonly (ValueKind | AnyTable)[];

/**
 * What happens to keys that are no options. Without this setting, a near miss throws and any other key warns once.
 *
 * - `refused`: each of them throws.
 * - `{ marker, keys }`: an object with the key `marker` was made by Odradek, and its `keys` are no mistake. For example,
 *   a received message has an `offset`, and programs pass it to `send` as it is.
 */
export type OtherKeys = 'refused' | { readonly marker: string; readonly keys: readonly string[] };

type KeysOf<Options> = Options extends unknown ? keyof Options & string : never;

/**
 * Has one entry for each key of `Options`, so the compiler fails when the two differ. The entry `'*'` is optional.
 *
 * ```ts
 * const CLOSE_OPTIONS: OptionTable<CloseOptions> = { timeoutMs: 'number' };
 * ```
 *
 * Bundlers keep an unused constant that has a spread. So write a table that extends another one as a function.
 */
export type OptionTable<Options> = { readonly [Name in KeysOf<Options>]: Expected } & {
  readonly '*'?: OtherKeys;
};

export interface AnyTable {
  readonly [name: string]: Expected | OtherKeys | undefined;
}

export const namesIn = (table: AnyTable): string[] =>
  Object.keys(table).filter((name) => name !== '*');

/**
 * Returns a copy with only the options of `table`. A function that has checked its options passes them on like this, so
 * that the next function does not report keys that were not meant for it.
 */
export function pickOptions<Options extends object>(options: Options, table: AnyTable): Options {
  const given = options as Readonly<Record<string, unknown>>;
  const names = namesIn(table).filter((name) => given?.[name] !== undefined);
  return Object.fromEntries(names.map((name) => [name, given[name]])) as Options;
}
