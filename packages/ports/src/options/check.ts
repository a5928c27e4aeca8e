/**
 * Checks the options of every public function. docs/reference/options.md has the rules as users see them, and
 * scripts/options.test.mjs tests that no function is forgotten.
 */
import { meantOption } from './near-miss.ts';
import { type AnyTable, type Expected, namesIn, type OtherKeys, type ValueKind } from './table.ts';
import { describeKind, describeValue, isFailedCondition, isOfKind, mayMeanTrue } from './values.ts';
import { NESTED, OptionWarnings, shortened, type WarningLogger } from './warnings.ts';

type Given = Readonly<Record<string, unknown>>;

const warnings = /*@__PURE__*/ new OptionWarnings();

/**
 * Throws a RangeError for a near miss of an option and for a value of the wrong type. Warns once of any other unknown
 * option. An option that is undefined or null counts as not set. `subject` is the function's name in messages.
 *
 * Right options cost one lookup for each key and no allocation, so it may run for each record.
 */
export function checkOptions(
  subject: string,
  options: unknown,
  table: AnyTable,
  logger?: WarningLogger,
): void {
  if (options === undefined) return;
  if (typeof options !== 'object' || options === null)
    return onNoObject(subject, options, table, logger);
  // Neither has keys, so all options would be ignored. A forgotten `await` is the usual cause.
  if (options instanceof Promise || options instanceof Map)
    throw new RangeError(`${subject}: ${noObject(options, table)}`);
  for (const name in options) {
    const value = (options as Given)[name];
    const expected = table[name];
    // Most keys of a record or a message end here.
    if (expected === 'any' || (expected === 'bytes' && value instanceof Uint8Array)) continue;
    if (name === '*' || !Object.hasOwn(table, name))
      onUnknown(subject, options as Given, name, table, logger);
    else if (value !== undefined && value !== null)
      checkValue(subject, name, value, expected as Expected, logger);
  }
}

/**
 * As `checkOptions`, for a function that returns a promise but is not `async`. Returns a rejected promise instead of
 * throwing, and undefined if the options are right: `return rejectBadOptions(…) ?? work()`.
 */
export function rejectBadOptions(
  subject: string,
  options: unknown,
  table: AnyTable,
  logger?: WarningLogger,
): Promise<never> | undefined {
  try {
    checkOptions(subject, options, table, logger);
    return undefined;
  } catch (error) {
    return Promise.reject(error);
  }
}

/**
 * Checks an argument that a function does not have, but where programs are likely to put options. `table` describes the
 * options that belong elsewhere, and `remedy` says where. These throw a RangeError, and other keys are treated as the
 * table says.
 */
export function checkNoOptions(
  subject: string,
  argument: unknown,
  table: AnyTable,
  remedy: string,
): void {
  if (typeof argument !== 'object' || argument === null || Array.isArray(argument)) return;
  for (const [name, value] of Object.entries(argument)) {
    if (value === undefined) continue;
    const problem = `\`${shortened(name)}\` is not an option in this place: ${remedy}`;
    if (table['*'] === 'refused' || Object.hasOwn(table, name))
      throw new RangeError(`${subject}: ${problem}`);
    warnings.report(subject, name, null, problem, undefined);
  }
}

/** Throws a RangeError if `object` has a key that is not among `names`. For keys that an app chooses, such as its topics. */
export function checkNames(subject: string, object: object, names: readonly string[]): void {
  const unknown = Object.keys(object).find((name) => !names.includes(name));
  if (unknown !== undefined) throw refusal(subject, unknown, names);
}

function checkValue(
  subject: string,
  name: string,
  value: unknown,
  expected: Expected,
  logger: WarningLogger | undefined,
): void {
  const kind = kindFor(value, expected);
  if (kind === undefined) {
    if (expected === 'truthy' && mayMeanTrue(value)) {
      const problem = `\`${name}\` should be true or false, but is ${describeValue(value)}, which counts as true`;
      return warnings.report(subject, `the value of ${name}`, null, problem, logger);
    }
    const wanted = new Set([expected].flat().map(describeKind));
    throw new RangeError(
      `${subject}: \`${name}\` must be ${[...wanted].join(' or ')}, but is ${describeValue(value)}`,
    );
  }
  if (typeof kind === 'object' && typeof value === 'object')
    checkOptions(`${subject}${NESTED}\`${name}\``, value, kind, logger);
}

function kindFor(value: unknown, expected: Expected): ValueKind | AnyTable | undefined {
  if (!isAlternatives(expected)) return isOfKind(value, expected) ? expected : undefined;
  for (const kind of expected) if (isOfKind(value, kind)) return kind;
  return undefined;
}

const isAlternatives = (expected: Expected): expected is readonly (ValueKind | AnyTable)[] =>
  Array.isArray(expected);

function onUnknown(
  subject: string,
  options: Given,
  name: string,
  table: AnyTable,
  logger: WarningLogger | undefined,
): void {
  // An inherited key belongs to the object's class, as those of an event do.
  if (!Object.hasOwn(options, name)) {
    if (name === 'aborted' && 'signal' in table)
      warnings.report(subject, '', null, 'an AbortSignal is ignored here: pass { signal }', logger);
    return;
  }
  const others = table['*'] as OtherKeys | undefined;
  if (others === 'refused') throw refusal(subject, name, namesIn(table));
  if (options[name] === undefined || isForListener(options)) return;
  if (others !== undefined && others.marker in options && others.keys.includes(name)) return;

  const reported = warnings.resemblanceOf(subject, name);
  const meant =
    reported === undefined ? (meantOption(shortened(name), namesIn(table)) ?? null) : reported;
  // If the object also has the real option, the similar key has a meaning of its own in the program.
  if (meant !== null && options[meant] === undefined)
    throw new RangeError(`${subject}: \`${name}\` is unknown. Did you mean \`${meant}\`?`);
  if (reported !== undefined) return;
  const problem = `\`${shortened(name)}\` is unknown: use ${namesIn(table).join(', ')}`;
  warnings.report(subject, name, meant, problem, logger);
}

/** Whether this is what a listener gets, as in `process.on('SIGINT', close)` and `onClick={signOut}`. */
function isForListener(argument: unknown): boolean {
  if (typeof argument === 'string') return /^SIG[A-Z\d]+$/.test(argument);
  return typeof (argument as Given)['preventDefault'] === 'function';
}

const noObject = (options: unknown, table: AnyTable): string =>
  `the options must be an object, but are ${describeValue(options)}: use { ${namesIn(table).join(', ')} }`;

/** Most functions only warn, because callers such as `names.map(topic)` add an argument. */
function onNoObject(
  subject: string,
  options: unknown,
  table: AnyTable,
  logger: WarningLogger | undefined,
): void {
  const problem = noObject(options, table);
  if (table['*'] === 'refused') throw new RangeError(`${subject}: ${problem}`);
  if (options === null || isFailedCondition(options) || isForListener(options)) return;
  warnings.report(subject, '', null, problem, logger);
}

function refusal(subject: string, name: string, names: readonly string[]): RangeError {
  const meant = meantOption(shortened(name), names);
  const hint = meant === undefined ? '' : `. Did you mean \`${meant}\`?`;
  return new RangeError(`${subject}: \`${name}\` is unknown: use ${names.join(', ')}${hint}`);
}
