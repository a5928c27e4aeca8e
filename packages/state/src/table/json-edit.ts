/**
 * Applies an edit of a value to its JSON text. Everything that was not edited keeps its exact text: fields that this
 * version of the application does not know, and numbers that JavaScript would round.
 */
import { fieldOf, isPlainObject, isSameValue, type Fields } from '@odradek/client/same-value';
import { serdes } from '@odradek/client/serdes';

export interface JsonEdit {
  /** The value as the application has seen it. It may lack fields of the text, or have them in a converted form. */
  readonly before: unknown;
  readonly after: unknown;
  /** Whether `after` says what the text must contain, also where it equals `before`. */
  readonly isLiteral?: boolean;
}

/** Throws for an edited value that JSON cannot represent. */
export function editJson(text: string | undefined, edit: JsonEdit): string {
  const { before, after, isLiteral = false } = edit;
  if (text === undefined) return toJson(after);
  if (!isLiteral && isSameValue(before, after)) return text;
  const start = text.trimStart()[0];
  if (start === '{' && isPlainObject(before) && isPlainObject(after))
    return editObject(text, before, after, isLiteral);
  if (start === '[' && Array.isArray(before) && Array.isArray(after))
    return editArray(text, before, after, isLiteral);
  return isLiteral && isSameValue(JSON.parse(text), after) ? text : toJson(after);
}

const toJson = (value: unknown): string => serdes.string.deserialize(serdes.json.serialize(value));

function editObject(text: string, before: Fields, after: Fields, isLiteral: boolean): string {
  const parts = partsOf(text);
  const fields = new Map<string, string>();
  for (let at = 0; at < parts.length; at += 2)
    fields.set(JSON.parse(parts[at]!) as string, parts[at + 1]!);
  for (const name of new Set([...Object.keys(before), ...Object.keys(after)])) {
    const edit = { before: fieldOf(before, name), after: fieldOf(after, name), isLiteral };
    if (edit.after === undefined) {
      if (edit.before !== undefined) fields.delete(name);
    } else if (isLiteral || !isSameValue(edit.before, edit.after))
      fields.set(name, editJson(fields.get(name), edit));
  }
  return `{${[...fields].map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(',')}}`;
}

/** An item keeps its text if it has only moved. An edited item is found by its `id`, or else by its place. */
function editArray(
  text: string,
  before: readonly unknown[],
  after: readonly unknown[],
  isLiteral: boolean,
): string {
  const texts = partsOf(text);
  if (texts.length !== before.length) return toJson(after);
  const unused = new Set(before.keys());
  const places = after.map((item, at) =>
    at < before.length && isSameValue(item, before[at]) && unused.delete(at) ? at : undefined,
  );
  for (const labelOf of [contentOf, idOf]) {
    const byLabel = new Map<unknown, number[]>();
    for (const at of [...unused].reverse()) {
      const label = labelOf(before[at]);
      if (label !== undefined && byLabel.get(label)?.push(at) === undefined)
        byLabel.set(label, [at]);
    }
    for (const [at, item] of after.entries()) {
      places[at] ??= byLabel.get(labelOf(item))?.pop();
      unused.delete(places[at] ?? -1);
    }
  }
  const items = after.map((item, at) => {
    const isInPlace = after.length === before.length && unused.has(at) && idOf(item) === undefined;
    const place = places[at] ?? (isInPlace ? at : -1);
    return editJson(texts[place], { before: before[place], after: item, isLiteral });
  });
  return `[${items.join(',')}]`;
}

const contentOf = (item: unknown): unknown =>
  JSON.stringify(item, (_, value: unknown) => (typeof value === 'bigint' ? `${value}n` : value));

const idOf = (item: unknown): unknown => (isPlainObject(item) ? fieldOf(item, 'id') : undefined);

/** Splits valid JSON into the items of an array, or into the alternating names and values of an object. */
function partsOf(text: string): readonly string[] {
  const parts: string[] = [];
  let depth = 0;
  let from = 0;
  const endPart = (at: number): void => {
    const part = text.slice(from, at).trim();
    if (part !== '') parts.push(part);
    from = at + 1;
  };
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === '"') {
      for (at++; at < text.length && text[at] !== '"'; at++) if (text[at] === '\\') at++;
    } else if (char === '{' || char === '[') {
      if (++depth === 1) from = at + 1;
    } else if (char === '}' || char === ']') {
      if (--depth === 0) endPart(at);
    } else if (depth === 1 && (char === ',' || char === ':')) endPart(at);
  }
  return parts;
}
