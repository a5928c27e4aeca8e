/**
 * Chooses what to store for a value that has a schema. Readers run the schema again, so the stored value must be an
 * input that gives them the sender's output. A schema that converts cents to euros must not see its euros again.
 */
import { hasDatesOf, spellingsOf } from './date-spellings.ts';
import { orElse, whenKnown, type MaybePromise } from './maybe-promise.ts';
import { fieldOf, isPlainObject, isSameValue } from './same-value.ts';

export interface Conversions {
  /** Runs the schema. */
  readonly validate: (value: unknown) => MaybePromise<unknown>;
  readonly serialize: (value: unknown) => Uint8Array;
  /** What a reader does: deserializes, and runs the schema. */
  readonly decode: (bytes: Uint8Array) => unknown;
}

type Attempt = () => MaybePromise<Uint8Array | undefined>;

export const storedForm = (input: unknown, conversions: Conversions): MaybePromise<Uint8Array> =>
  orElse(
    () => formOfInput(input, conversions),
    (error) => formWithDates(input, conversions, error),
  );

const formOfInput = (input: unknown, conversions: Conversions): MaybePromise<Uint8Array> =>
  whenKnown(conversions.validate(input), (output) =>
    isSameValue(input, output) ? conversions.serialize(output) : bestOf(input, output, conversions),
  );

/** The result of the first attempt that has one. An attempt that fails has none. */
function firstOf(attempts: readonly Attempt[]): MaybePromise<Uint8Array | undefined> {
  const [attempt, ...rest] = attempts;
  if (attempt === undefined) return undefined;
  return whenKnown(
    orElse(attempt, () => undefined),
    (bytes) => bytes ?? firstOf(rest),
  );
}

function bestOf(
  input: unknown,
  output: unknown,
  { serialize, decode }: Conversions,
): MaybePromise<Uint8Array> {
  let readable: Uint8Array | undefined;
  let failure: unknown;
  const asItIs = (candidate: unknown): MaybePromise<Uint8Array | undefined> =>
    orElse(
      () => {
        const bytes = serialize(candidate);
        return whenKnown(decode(bytes), (read) => {
          // If the schema never gives the same output twice, the input is the only choice that is converted once.
          if (candidate !== output) readable ??= bytes;
          return isSameValue(read, output) ? bytes : undefined;
        });
      },
      (error) => void (failure = error),
    );
  const withDatesSpelt = (candidate: unknown): MaybePromise<Uint8Array | undefined> =>
    firstOf(
      spellingsOf(candidate).map((spelt) => () => {
        const bytes = serialize(spelt);
        return whenKnown(decode(bytes), (read) => (isSameValue(read, output) ? bytes : undefined));
      }),
    );
  const merged = withFieldsOf(output, input);
  // The output is best: it has the defaults, which may be random, and lacks what the schema has removed.
  const best = firstOf([
    () => asItIs(output),
    () => asItIs(merged),
    () => withDatesSpelt(output),
    () => withDatesSpelt(merged),
    () => asItIs(input),
    () => withDatesSpelt(input),
  ]);
  return whenKnown(best, (bytes = readable) => {
    if (bytes === undefined) throw failure;
    return bytes;
  });
}

/**
 * For a value that cannot be stored as it is. It may be a row that was read, with dates where the schema wants texts or
 * numbers. It is stored with these if readers get the same dates. Otherwise this throws `error`.
 */
function formWithDates(
  value: unknown,
  conversions: Conversions,
  error: unknown,
): MaybePromise<Uint8Array> {
  const { validate, decode } = conversions;
  const attempts = spellingsOf(value).map(
    (spelt, at): Attempt =>
      () =>
        whenKnown(formOfInput(spelt, conversions), (bytes) =>
          whenKnown(decode(bytes), (read) =>
            // If a second run changes the value, as from cents to euros, its other fields could be input or output.
            whenKnown(validate(spellingsOf(read)[at]), (again) =>
              hasDatesOf(value, read) && isSameValue(again, read) ? bytes : undefined,
            ),
          ),
        ),
  );
  return whenKnown(firstOf(attempts), (bytes) => {
    if (bytes === undefined) throw error;
    return bytes;
  });
}

/** Returns the fields of `output`, with the values of `input` wherever that has one. */
function withFieldsOf(output: unknown, input: unknown): unknown {
  if (input === undefined) return output;
  if (Array.isArray(output) && Array.isArray(input) && output.length === input.length)
    return output.map((item, at) => withFieldsOf(item, input[at]));
  if (!isPlainObject(output) || !isPlainObject(input)) return input;
  return Object.fromEntries(
    Object.entries(output).map(([name, value]) => [
      name,
      withFieldsOf(value, fieldOf(input, name)),
    ]),
  );
}
