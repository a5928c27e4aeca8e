/**
 * Chooses what to store for a value that has a schema. Readers run the schema again, so the stored value must be an
 * input that gives them the sender's output. A schema that converts cents to euros must not see its euros again.
 */
import { fieldOf, isPlainObject, isSameValue } from './same-value.ts';

export interface Conversions {
  /** Runs the schema. */
  readonly validate: (value: unknown) => Promise<unknown>;
  readonly serialize: (value: unknown) => Uint8Array;
  /** What a reader does: deserializes, and runs the schema. */
  readonly decode: (bytes: Uint8Array) => unknown;
}

export async function storedForm(
  input: unknown,
  { validate, serialize, decode }: Conversions,
): Promise<Uint8Array> {
  const output = await validate(input);
  if (isSameValue(input, output)) return serialize(output);
  // The output is best: it has the defaults, which may be random, and lacks what the schema has removed.
  let readable: Uint8Array | undefined;
  let failure: unknown;
  for (const candidate of [output, withFieldsOf(output, input), input])
    try {
      const bytes = serialize(candidate);
      if (isSameValue(await decode(bytes), output)) return bytes;
      // If the schema never gives the same output twice, the input is the only choice that is converted once.
      if (candidate !== output) readable ??= bytes;
    } catch (error) {
      failure = error;
    }
  if (readable === undefined) throw failure;
  return readable;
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
