/**
 * Chooses what to store for a value that has a schema. Readers run the schema again, so the stored value must be an
 * input that gives them the sender's output. A schema that converts cents to euros must not see its euros again.
 */
import { orElse, whenKnown, type MaybePromise } from './maybe-promise.ts';
import { fieldOf, isPlainObject, isSameValue } from './same-value.ts';

export interface Conversions {
  /** Runs the schema. */
  readonly validate: (value: unknown) => MaybePromise<unknown>;
  readonly serialize: (value: unknown) => Uint8Array;
  /** What a reader does: deserializes, and runs the schema. */
  readonly decode: (bytes: Uint8Array) => unknown;
}

export const storedForm = (input: unknown, conversions: Conversions): MaybePromise<Uint8Array> =>
  whenKnown(conversions.validate(input), (output) =>
    isSameValue(input, output) ? conversions.serialize(output) : bestOf(input, output, conversions),
  );

function bestOf(
  input: unknown,
  output: unknown,
  { serialize, decode }: Conversions,
): MaybePromise<Uint8Array> {
  // The output is best: it has the defaults, which may be random, and lacks what the schema has removed.
  const candidates = [output, withFieldsOf(output, input), input];
  let readable: Uint8Array | undefined;
  let failure: unknown;
  const ifExact = (candidate: unknown): MaybePromise<Uint8Array | undefined> => {
    const bytes = serialize(candidate);
    return whenKnown(decode(bytes), (read) => {
      // If the schema never gives the same output twice, the input is the only choice that is converted once.
      if (candidate !== output) readable ??= bytes;
      return isSameValue(read, output) ? bytes : undefined;
    });
  };
  const next = (exact?: Uint8Array): MaybePromise<Uint8Array> => {
    if (exact) return exact;
    if (candidates.length > 0)
      return whenKnown(
        orElse(
          () => ifExact(candidates.shift()),
          (error) => void (failure = error),
        ),
        next,
      );
    if (readable === undefined) throw failure;
    return readable;
  };
  return next();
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
