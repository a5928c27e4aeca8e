/**
 * JSON that gives back what was put in. An actor must behave the same whether it has stayed in memory or was loaded
 * again. So what JSON would change gets a tag, and what has no tag is refused.
 */
import { messageOf } from '@odradek/ports/errors';
import { Reference } from './address.ts';

export const TAG = '$odradek';
/** By this field XState recognises a stored actor in a context. */
export const ACTOR_MARK = 'xstate$$type';
const DEPTH_MAX = 100;
/** The key of a value that is the whole text. */
const ROOT = -1;
const ERRORS = { EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError };

type Fields = Record<string, unknown>;
type Key = string | number;

/** Where a value is in the JSON. */
export interface Place {
  readonly key: Key;
  readonly parent: Place | undefined;
}

/** The value at the first path is the very object at the second. The JSON has it in full at both. */
export type Same = readonly [at: readonly Key[], first: readonly Key[]];

/** Gets an XState actor, or its stored form. Returns a reference, the JSON that stands for it, or the reason to refuse it. */
export type Substitute = (actor: object) => Reference | object | string;

interface Seen extends Place {
  /** Undefined while its parts are being encoded. */
  plain: unknown;
}

class NotStorable extends TypeError {}

const tagged = (type: string, value?: unknown): Fields => ({ [TAG]: type, value });
export const placeOf = (key: Key, parent?: Place): Place => ({ key, parent });

function pathOf(place: Place | undefined): Key[] {
  const path: Key[] = [];
  for (let at = place; at !== undefined; at = at.parent) if (at.key !== ROOT) path.push(at.key);
  return path.reverse();
}

function refuse(key: Key, parent: Place | undefined, reason: string): never {
  const path = pathOf({ key, parent }).slice(0, 10).join('.');
  throw new NotStorable(`${path || 'the value'} cannot be stored: ${reason}`);
}

const refuseActor: Substitute = () =>
  'it is an actor: use `addressOf(self)`, or `ref(id)` of its kind';

/** Encodes the parts of one JSON text. */
export class Encoder {
  readonly same: Same[] = [];
  readonly #seen = new Map<object, Seen>();
  readonly #substitute: Substitute;
  /** The errors whose fields it encodes. */
  #errors: readonly Error[] = [];

  constructor(substitute: Substitute = refuseActor) {
    this.#substitute = substitute;
  }

  /** Returns the value itself if it is plain JSON. Throws TypeError with the path of a value that cannot be stored. */
  encode(value: unknown, key: Key = ROOT, parent?: Place, depth = 0): unknown {
    if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
    if (typeof value === 'number') {
      if (Object.is(value, -0)) return tagged('number', '-0');
      return Number.isFinite(value) ? value : tagged('number', String(value));
    }
    if (value === undefined) return tagged('undefined');
    if (typeof value === 'bigint') return tagged('bigint', String(value));
    if (typeof value !== 'object')
      refuse(key, parent, `it is a ${typeof value}: keep a name for it instead`);
    const earlier = this.#seen.get(value);
    if (earlier !== undefined) {
      if (earlier.plain === undefined)
        refuse(key, parent, 'it contains itself: refer to it by an id');
      this.same.push([pathOf({ key, parent }), pathOf(earlier)]);
      return earlier.plain;
    }
    if (depth > DEPTH_MAX) refuse(key, parent, `it is nested more than ${DEPTH_MAX} levels deep`);
    const seen: Seen = { key, parent, plain: undefined };
    this.#seen.set(value, seen);
    return (seen.plain = this.#object(value, seen, depth + 1));
  }

  #object(value: object, at: Place, depth: number): unknown {
    const prototype = Object.getPrototypeOf(value) as object | null;
    // The prototype of a plain array is an array, also in another realm, such as a test runner's.
    if (Array.isArray(value) && Array.isArray(prototype)) return this.#list(value, at, depth);
    if (prototype === Object.prototype || prototype === null || !Object.getPrototypeOf(prototype))
      return ACTOR_MARK in value
        ? this.#actor(value, at, depth)
        : this.#fields(value as Fields, prototype === null, at, depth);
    // oxlint-disable-next-line no-restricted-globals -- it reads no clock
    if (prototype === Date.prototype) return tagged('Date', String(Number(value)));
    if (value instanceof Error) return this.#error(value, at, depth);
    if (prototype === Map.prototype || prototype === Set.prototype) {
      const items = this.#list([...(value as Set<unknown>)], placeOf('value', at), depth);
      return tagged(prototype === Map.prototype ? 'Map' : 'Set', items);
    }
    if (value instanceof Reference) return this.#reference(value, at, depth);
    if ('sessionId' in value && 'send' in value) return this.#actor(value, at, depth);
    return refuse(at.key, at.parent, `it is a ${value.constructor.name}: use plain objects`);
  }

  #actor(actor: object, at: Place, depth: number): unknown {
    const result = this.#substitute(actor);
    if (typeof result === 'string') refuse(at.key, at.parent, result);
    return result instanceof Reference ? this.#reference(result, at, depth) : result;
  }

  #reference({ kind, id, creation }: Reference, at: Place, depth: number): unknown {
    const parts = creation === undefined ? [kind, id] : [kind, id, creation];
    return tagged('actor', this.#list(parts, placeOf('value', at), depth));
  }

  #list(list: unknown[], at: Place, depth: number): unknown {
    if (Object.values(list).length !== list.length || list.includes(undefined)) {
      const isDense = Object.keys(list).every((key, index) => key === String(index));
      if (!isDense || Object.values(list).length !== list.length)
        return { ...tagged('array', this.#entries(list, at, depth)), length: list.length };
    }
    let copy: unknown[] | undefined;
    for (let index = 0; index < list.length; index++) {
      const item = this.encode(list[index], index, at, depth);
      if (item !== list[index]) (copy ??= [...list])[index] = item;
    }
    return copy ?? list;
  }

  #fields(fields: Fields, isBare: boolean, at: Place, depth: number): unknown {
    for (const symbol of Object.getOwnPropertySymbols(fields))
      if (Object.prototype.propertyIsEnumerable.call(fields, symbol))
        refuse(at.key, at.parent, `it has the key ${String(symbol)}: use strings as keys`);
    if (isBare || TAG in fields)
      return { ...tagged('object', this.#entries(fields, at, depth)), isBare: isBare || undefined };
    let copy: Fields | undefined;
    for (const key in fields) {
      const { value, get } = Object.getOwnPropertyDescriptor(fields, key) ?? {};
      if (get !== undefined) refuse(key, at, 'it is a getter: compute it where you need it');
      const item = this.encode(value, key, at, depth);
      if (item !== value) (copy ??= { ...fields })[key] = item;
    }
    return copy ?? fields;
  }

  #entries(fields: object, at: Place, depth: number): unknown {
    return this.#list(Object.entries(fields), placeOf('value', at), depth);
  }

  /** The errors of libraries have sockets and functions. To refuse those would fail every `onError` that keeps one. */
  #error(error: Error, at: Place, depth: number): unknown {
    if (this.#errors.includes(error)) refuse(at.key, at.parent, 'it contains itself');
    const inner = new Encoder();
    inner.#errors = [...this.#errors, error];
    const names = Object.keys(error).filter((name) => name !== 'name' && name !== 'message');
    if ('cause' in error && !names.includes('cause')) names.push('cause');
    const fields: [string, unknown][] = [];
    for (const name of names)
      try {
        const value = (error as unknown as Fields)[name];
        fields.push([name, inner.encode(value, name, at, depth)]);
      } catch (thrown) {
        if (!(thrown instanceof NotStorable)) throw thrown;
      }
    const [base] = Object.entries(ERRORS).find(([, type]) => error instanceof type) ?? [];
    const plain = tagged('Error', [error.name, messageOf(error)]);
    return { ...plain, base, fields: fields.length > 0 ? fields : undefined };
  }
}

export const stringify = (value: unknown, substitute?: Substitute): string =>
  JSON.stringify(new Encoder(substitute).encode(value));

/** A field that is undefined is allowed, although JSON drops it. */
export function isPlainJson(value: unknown): boolean {
  const isTagged = (json: unknown): boolean =>
    isObject(json) &&
    (TAG in json
      ? json['isBare'] === true
        ? isTagged(json['value'])
        : json['value'] !== '-0'
      : Object.values(json).some(
          (it) => (Array.isArray(json) || !isUndefined(it)) && isTagged(it),
        ));
  return !isTagged(new Encoder().encode(value));
}

const isUndefined = (json: unknown): boolean => isObject(json) && json[TAG] === 'undefined';

export const parse = (text: string): unknown =>
  text.includes(TAG) ? revived(JSON.parse(text)) : JSON.parse(text);

/** Takes over the objects of parsed JSON. */
export function revived(json: unknown, same: readonly Same[] = []): unknown {
  const find = (path: readonly Key[]): unknown =>
    path.reduce((it, key) => (isObject(it) && Object.hasOwn(it, key) ? it[key] : undefined), json);
  for (const [at, first] of same) {
    const [parent, value] = [find(at.slice(0, -1)) as Fields, find(first)];
    if (value !== undefined && find(at) !== undefined) parent[at.at(-1)!] = value;
  }
  const known = same.length > 0 ? new Map<object, unknown>() : undefined;
  const visit = (found: unknown): unknown => {
    if (!isObject(found)) return found;
    if (known?.has(found)) return known.get(found);
    for (const key of Array.isArray(found) ? found.keys() : Object.keys(found))
      if (isObject(found[key])) found[key] = visit(found[key]);
    const value = TAG in found ? untagged(found) : found;
    known?.set(found, value);
    return value;
  };
  return visit(json);
}

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;

function withFields<T extends object>(target: T, fields: unknown, hidden?: string): T {
  for (const [key, value] of (fields ?? []) as [string, unknown][])
    Object.defineProperty(target, key, {
      value,
      writable: true,
      configurable: true,
      enumerable: key !== hidden,
    });
  return target;
}

function untagged({ [TAG]: type, value, ...more }: Fields): unknown {
  switch (type) {
    case 'undefined':
      return undefined;
    case 'number':
      return Number(value);
    case 'bigint':
      return BigInt(value as string);
    case 'Date':
      // oxlint-disable-next-line no-restricted-globals -- it reads no clock
      return new Date(Number(value));
    case 'Map':
      return new Map(value as [unknown, unknown][]);
    case 'Set':
      return new Set(value as unknown[]);
    case 'object':
      return withFields(more['isBare'] === true ? (Object.create(null) as object) : {}, value);
    case 'array':
      return withFields(Object.assign([], { length: more['length'] }), value);
    case 'actor':
      return new Reference(...(value as [string, string]));
    case 'Error': {
      const [name, message] = value as [string, string];
      const [, Base = Error] = Object.entries(ERRORS).find(([it]) => it === more['base']) ?? [];
      const error = withFields(new Base(message), [['name', name]], 'name');
      return withFields(error, more['fields'], 'cause');
    }
    default:
      throw new TypeError(`the tag ${JSON.stringify(type)} is unknown`);
  }
}
