/** Compares two values of an application by their content. */
export function isSameValue(one: unknown, other: unknown): boolean {
  if (one === other || Object.is(one, other)) return true;
  if (!isObject(one) || !isObject(other)) return false;
  if (isPlainObject(one) && isPlainObject(other)) return haveSameFields(one, other);
  if (Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false;
  if (Symbol.iterator in one) {
    const [items, others] = [one, other].map((it) => [...(it as object as Iterable<unknown>)]);
    return (
      items!.length === others!.length && items!.every((it, at) => isSameValue(it, others![at]))
    );
  }
  // A Date or a URL has no fields of its own.
  if (typeof one['toJSON'] === 'function') return JSON.stringify(one) === JSON.stringify(other);
  return haveSameFields(one, other);
}

export type Fields = Readonly<Record<string, unknown>>;

export const isPlainObject = (value: unknown): value is Fields =>
  isObject(value) &&
  [Object.prototype, null].includes(Object.getPrototypeOf(value) as object | null);

/** Undefined for an inherited property, such as `constructor`. */
export const fieldOf = (fields: Fields, name: string): unknown =>
  Object.hasOwn(fields, name) ? fields[name] : undefined;

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;

/** A field that is undefined counts as missing. */
const haveSameFields = (one: Fields, other: Fields): boolean =>
  Object.keys(one).every((name) => isSameValue(one[name], fieldOf(other, name))) &&
  Object.keys(other).every((name) => other[name] === undefined || Object.hasOwn(one, name));
