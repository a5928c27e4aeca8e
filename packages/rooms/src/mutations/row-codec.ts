/**
 * A mutation reads a schema's output and writes its input. If the schema converts, as from euros to cents, a value that is
 * read and written back would be converted twice. So each part that is still as it was read gets its stored form back.
 */
import { fieldOf, isPlainObject, isSameValue } from '@odradek/client/same-value';
import { serdes } from '@odradek/client/serdes';
import type { Mutation } from './api.ts';

/** Says where an object was read. A spread copies it, also into another row or another place in a list. */
const SOURCE = /* @__PURE__ */ Symbol();

type Source = readonly [input?: unknown, output?: unknown];
type Path = readonly string[];

const sourceIn = (value: unknown): Source | undefined =>
  (value as { [SOURCE]?: Source } | null | undefined)?.[SOURCE];

const partOf = (value: unknown, name: string): unknown =>
  isPlainObject(value) || Array.isArray(value) ? fieldOf(value as never, name) : undefined;

const within = ([input, output]: Source, name: string): Source => [
  partOf(input, name),
  partOf(output, name),
];

const mapped = (value: unknown, change: (part: unknown, name: string) => unknown): unknown =>
  Array.isArray(value)
    ? value.map((item, at) => change(item, `${at}`))
    : isPlainObject(value)
      ? Object.fromEntries(Object.entries(value).map(([name, part]) => [name, change(part, name)]))
      : value;

function tagged(value: unknown, source: Source): unknown {
  if (source[0] === undefined || isSameValue(source[0], source[1])) return value;
  const copy = mapped(value, (part, name) => tagged(part, within(source, name)));
  return isPlainObject(copy) ? { ...copy, [SOURCE]: source } : copy;
}

/** For one run of a mutation. */
export class RowCodec {
  readonly #codec: Mutation['topic']['value'];
  /** Only of rows that a second run of the schema would change. */
  readonly #sources = new Map<string, Source>();

  constructor(codec: Mutation['topic']['value']) {
    this.#codec = codec;
  }

  async decode(key: string, bytes: Uint8Array): Promise<unknown> {
    const codec = this.#codec;
    const output: unknown = await codec.decode(bytes);
    const input = codec.schema ? serdes.json.deserialize(bytes) : output;
    try {
      if (
        isSameValue(input, output) ||
        isSameValue(await codec.decode(serdes.json.serialize(output)), output)
      )
        return output;
    } catch {
      // The output is no valid input.
    }
    // With an output of its own, because the mutation may change the other in place.
    const source: Source = [input, await codec.decode(bytes)];
    this.#sources.set(key, source);
    return tagged(output, source);
  }

  /** `merge` makes a row of the fields of an update. A number or a text that an update names itself is always input. */
  async encode(
    key: string,
    value: unknown,
    merge?: (fields: object) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const store = async (input: unknown): Promise<Uint8Array> =>
      merge ? merge(input as object) : this.#codec.encode(input);
    if (this.#sources.size === 0) return store(value);
    const source = this.#sources.get(key) ?? [];
    const inputOf = (guesses?: Path[]): unknown =>
      merge && !sourceIn(value)
        ? mapped(value, (part, name) =>
            typeof part === 'object' ? restored(part, within(source, name), [name], guesses) : part,
          )
        : restored(value, source, [], guesses);
    const guesses: Path[] = [];
    const stored = store(inputOf(guesses));
    if (guesses.length === 0) return stored;
    const read: unknown = await stored.then((bytes) => this.#codec.decode(bytes)).catch(() => {});
    const areRight = guesses.every((path) =>
      isSameValue(path.reduce(partOf, read), path.reduce(partOf, value)),
    );
    return areRight ? stored : store(inputOf());
  }
}

/**
 * A schema may sort a list, or compute a field. So the stored form of an item, and the absence of a field, are guesses.
 * Without a list for their paths it makes none.
 */
function restored(
  value: unknown,
  usual: Source,
  path: Path,
  guesses?: Path[],
  isInList?: boolean,
): unknown {
  const source = sourceIn(value) ?? usual;
  const [input, output] = source;
  const isGuess = isInList || input === undefined;
  if (value !== undefined && (guesses || !isGuess) && isSameValue(value, output)) {
    if (isGuess) guesses!.push(path);
    return input;
  }
  const isList = Array.isArray(value);
  // Numbers and texts have no tag, so they are found by their value.
  const places = new Map(
    isList && Array.isArray(output) ? output.map((item, at) => [item, `${at}`]) : [],
  );
  return mapped(value, (part, name) => {
    const place = partOf(output, name) === part ? name : (places.get(part) ?? name);
    return restored(part, within(source, place), [...path, name], guesses, isInList || isList);
  });
}
