/**
 * Functions for defining configuration keys, modelled on the ConfigDef of Kafka 4.2. A definition gives the key's type,
 * default, range and description. The description also mentions any difference from Kafka's key of the same name.
 * TypeScript infers the type of each value from its definition, so `config['log.retention.ms']` is a number.
 */

export type ConfigType =
  | 'boolean'
  | 'string'
  | 'int'
  | 'short'
  | 'long'
  | 'double'
  | 'list'
  /** A string that appears in no response, log or error message. */
  | 'password';
export type ConfigValue = boolean | number | string | readonly string[] | null;
export type Importance = 'high' | 'medium' | 'low';
/** Whether a running broker can change the key: not at all, for one broker, or for all brokers. */
export type UpdateMode = 'read-only' | 'per-broker' | 'cluster-wide';

/**
 * Stands for Java's Long.MAX_VALUE, which Kafka uses for "no limit". Unlike Infinity it survives arithmetic and JSON.
 * Do not pass it to a timer: timers overflow at much smaller values.
 */
export const UNLIMITED = Number.MAX_SAFE_INTEGER;
export const INT_MAX = 2 ** 31 - 1;

export interface Validator {
  /** The reason why the value is invalid; undefined for a valid value. */
  readonly check: (value: Exclude<ConfigValue, null>) => string | undefined;
  /** The range for the documentation, such as "[1,...]". */
  readonly text: string;
}

/**
 * A key that supplies the value of another key that is not set, often in a coarser unit: log.retention.hours is a
 * fallback of log.retention.ms.
 */
export interface Fallback {
  readonly key: string;
  /** The value of the fallback is multiplied by this factor, for example 3,600,000 for hours to milliseconds. */
  readonly factor: number;
}

export interface ConfigKey<V extends ConfigValue = ConfigValue> {
  readonly type: ConfigType;
  readonly default: V;
  readonly valid: Validator | undefined;
  readonly importance: Importance;
  readonly updateMode: UpdateMode;
  readonly doc: string;
  /** Tried in this order when the key is not set. `default` applies when none of them is set. */
  readonly fallbacks: readonly Fallback[];
  /** The reason why the key is accepted without effect. Kafka's stock files contain such keys. */
  readonly noEffect: string | undefined;
  /** Whether `listener.name.<listener>.<key>` sets the key for a single listener (listener-config.ts). */
  readonly isPerListener: boolean;
}

export type ValueOf<K> = K extends ConfigKey<infer V> ? V : never;

interface Spec {
  readonly doc: string;
  readonly importance?: Importance;
  readonly updateMode?: UpdateMode;
  readonly valid?: Validator;
  readonly fallbacks?: readonly Fallback[];
  readonly noEffect?: string;
  readonly isPerListener?: boolean;
}

type Number<D> = null extends D ? number | null : number;
type Text<D> = null extends D ? string | null : string;
type List<D> = null extends D ? readonly string[] | null : readonly string[];

export const boolean = (initial: boolean, spec: Spec): ConfigKey<boolean> =>
  row('boolean', initial, spec);
export const int = <D extends number | null>(initial: D, spec: Spec): ConfigKey<Number<D>> =>
  row('int', initial as Number<D>, spec);
export const short = <D extends number | null>(initial: D, spec: Spec): ConfigKey<Number<D>> =>
  row('short', initial as Number<D>, spec);
export const long = <D extends number | null>(initial: D, spec: Spec): ConfigKey<Number<D>> =>
  row('long', initial as Number<D>, spec);
export const double = (initial: number, spec: Spec): ConfigKey<number> =>
  row('double', initial, spec);
export const string = <D extends string | null>(initial: D, spec: Spec): ConfigKey<Text<D>> =>
  row('string', initial as Text<D>, spec);
export const password = (spec: Spec): ConfigKey<string | null> => row('password', null, spec);
export const list = <D extends readonly string[] | null>(
  initial: D,
  spec: Spec,
): ConfigKey<List<D>> => row('list', initial as List<D>, spec);
/** A string from a fixed set. In TypeScript, the value has the union type of these strings. */
export const word = <const W extends string>(
  initial: NoInfer<W>,
  words: readonly W[],
  spec: Spec,
): ConfigKey<W> => row('string', initial, { ...spec, valid: oneOf(words) });

function row<V extends ConfigValue>(type: ConfigType, initial: V, spec: Spec): ConfigKey<V> {
  return {
    type,
    default: initial,
    valid: spec.valid,
    importance: spec.importance ?? 'medium',
    updateMode: spec.updateMode ?? 'read-only',
    doc: spec.doc,
    fallbacks: spec.fallbacks ?? [],
    noEffect: spec.noEffect,
    isPerListener: spec.isPerListener ?? false,
  };
}

export const atLeast = (minimum: number): Validator => ({
  check: (value) => ((value as number) < minimum ? `must be at least ${minimum}` : undefined),
  text: `[${minimum},...]`,
});

export const between = (minimum: number, maximum: number): Validator => ({
  check: (value) =>
    atLeast(minimum).check(value) ??
    ((value as number) > maximum ? `must be at most ${maximum}` : undefined),
  text: `[${minimum},...,${maximum}]`,
});

/** A time limit: -1 for no limit, or at least 1. */
export const unlimitedOrPositive: Validator = {
  check: (value) =>
    value === -1 || (value as number) >= 1 ? undefined : 'must be -1 (no limit) or at least 1',
  text: '[-1] or [1,...]',
};

export const oneOf = (words: readonly string[]): Validator => ({
  check: (value) =>
    words.includes(value as string) ? undefined : `must be one of ${words.join(', ')}`,
  text: words.join(', '),
});

/** A list without duplicates and empty entries. When `words` is not empty, only these entries are allowed. */
export const listOf = (
  words: readonly string[],
  options: { readonly mayBeEmpty: boolean },
): Validator => ({
  check(value) {
    const parts = value as readonly string[];
    if (parts.length === 0 && !options.mayBeEmpty) return 'must not be empty';
    if (parts.some((part) => part === '')) return 'has an empty entry';
    if (new Set(parts).size !== parts.length) return 'has a duplicate entry';
    const invalid = words.length === 0 ? undefined : parts.find((part) => !words.includes(part));
    return invalid === undefined ? undefined : `${invalid} is not one of ${words.join(', ')}`;
  },
  text: [words.join(', '), options.mayBeEmpty ? 'may be empty' : 'not empty']
    .filter((part) => part !== '')
    .join('; '),
});
