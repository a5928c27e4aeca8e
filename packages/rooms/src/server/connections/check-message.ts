/** Checks the shape of what a page has sent. Nothing else in the server trusts a page's types. */
import { PATHS_LENGTH_MAX, PATHS_MAX } from '../../records/field-paths.ts';
import { InvalidFrame } from '../../wire/frames.ts';
import {
  BOUNDS_MAX,
  PAGE_RECORDS_MAX,
  ROOM_TAGS_MAX,
  ROOM_TAG_DIGITS,
  VERIFIED_MAX,
  type FromPage,
} from '../../wire/messages.ts';
import { OFFERED_ROWS_MAX, OFFER_CHARACTERS } from '../../wire/references.ts';
import { ORIGIN_LENGTH_MAX } from '../../wire/seen.ts';

type Check = (value: unknown) => boolean;

const REMOVED_FIELDS_MAX = 256;

/** Only the name of a query may make a message larger. */
export const MESSAGE_BYTES_MAX = 128 * 1024;

const text =
  (lengthMax: number): Check =>
  (value) =>
    typeof value === 'string' && value.length <= lengthMax;
const integer =
  (min: number, max: number): Check =>
  (value) =>
    Number.isInteger(value) && (value as number) >= min && (value as number) <= max;
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
const boolean: Check = (value) => typeof value === 'boolean';
const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null;

/** Fifteen digits, as in the header of a write. */
const number = integer(0, 1e15 - 1);
const name = text(1024);
const proof = text(ORIGIN_LENGTH_MAX);
const anyText = text(Infinity);
const position: Check = (value) =>
  isObject(value) && number(value.offset) && Number.isSafeInteger(value.timestampMs);
const receipt: Check = (value) => Array.isArray(value) && value.length === 3 && value.every(number);
/** The limit of a frame bounds the name of a query. */
const topicOrQuery: Check = (value) =>
  name(value) || (typeof value === 'string' && name(value.split('?', 1)[0]));
const mayBeEarly: Check = (value) =>
  isObject(value) && (value.type === 'join' || value.type === 'follow');
const paths: Check = (value) =>
  Array.isArray(value) &&
  value.length <= PATHS_MAX &&
  value.every(anyText) &&
  value.join('').length <= PATHS_LENGTH_MAX;
const offer: Check = (value) =>
  text(OFFERED_ROWS_MAX * OFFER_CHARACTERS)(value) &&
  (value as string).length % OFFER_CHARACTERS === 0;
const request = { id: number, room: name, topic: name };

const FIELDS: {
  readonly [Message in FromPage as Message['type']]: Record<Exclude<keyof Message, 'type'>, Check>;
} = {
  hello: {
    version: number,
    writer: (value) => typeof value === 'string' && /^[\w-]{1,40}$/.test(value),
    user: optional(name),
    token: optional(anyText),
    asksApp: optional(boolean),
    restarts: optional(boolean),
    early: optional((value) => Array.isArray(value) && value.every(mayBeEarly)),
  },
  token: { token: anyText },
  copies: {
    tags: (value) =>
      Array.isArray(value) && value.length <= ROOM_TAGS_MAX && value.every(text(ROOM_TAG_DIGITS)),
  },
  ping: {},
  pong: {},
  join: { room: name },
  leave: { room: name },
  follow: {
    ...request,
    topic: topicOrQuery,
    after: optional(position),
    last: optional(integer(0, PAGE_RECORDS_MAX)),
    changes: optional(boolean),
    differs: optional(boolean),
    views: optional(boolean),
    lists: optional(boolean),
    references: optional(boolean),
    patches: optional(boolean),
    offer: optional(offer),
    awayMs: optional(number),
  },
  digests: {
    id: number,
    digests: (value) => Array.isArray(value) && value.length <= BOUNDS_MAX && value.every(number),
    isListed: optional(boolean),
  },
  older: {
    ...request,
    before: integer(0, Number.MAX_SAFE_INTEGER),
    count: integer(1, PAGE_RECORDS_MAX),
  },
  count: { ...request, after: optional(position) },
  read: { id: number, offset: integer(-1, 1e15) },
  cancel: { id: number },
  check: {
    ...request,
    topic: topicOrQuery,
    after: position,
    views: optional(boolean),
    lists: optional(boolean),
  },
  review: { ...request, from: number, after: optional(position) },
  verify: {
    ...request,
    receipts: (value) =>
      Array.isArray(value) && value.length <= VERIFIED_MAX && value.every(receipt),
    areCalls: optional(boolean),
    ignoresDeletion: optional(boolean),
  },
  write: {
    acceptedMs: optional(number),
    waitedMs: optional(Number.isFinite),
    origin: optional((value) => number(value) || proof(value)),
    sequence: number,
    room: name,
    topic: name,
    isRepeated: optional(boolean),
    isCancelled: optional(boolean),
    defaults: optional(paths),
    removed: optional(
      (value) => Array.isArray(value) && value.length <= REMOVED_FIELDS_MAX && value.every(name),
    ),
  },
  withdraw: { sequence: number },
  watch: { room: name, isOn: boolean },
  presence: { room: name, state: (value) => value === null || anyText(value) },
  signal: { room: name, name: text(255), data: anyText },
};

/** By the type of a message: the checks of its fields, and the names of those that it must have. */
const SHAPES = /* @__PURE__ */ new Map(
  Object.entries<Record<string, Check>>(FIELDS).map(([type, fields]) => {
    const required = Object.keys(fields).filter((field) => !fields[field]!(undefined));
    return [type as unknown, { checks: new Map(Object.entries(fields)), required }];
  }),
);

const invalid = ({ type }: Record<string, unknown>, field: string): InvalidFrame =>
  new InvalidFrame(`\`${field}\` of ${String(type)} is invalid`);

/** Returns only the known fields, because a request that waits would keep the others in memory. Throws `InvalidFrame`. */
export function checkMessage(message: unknown): FromPage {
  const known = message as Record<string, unknown>;
  const shape = SHAPES.get(known?.type);
  if (shape === undefined) throw new InvalidFrame('the type of a message is unknown');
  for (const field of shape.required) if (known[field] === undefined) throw invalid(known, field);
  let hasUnknown = false;
  for (const field in known) {
    const check = shape.checks.get(field);
    if (check === undefined) hasUnknown ||= field !== 'type';
    else if (!check(known[field])) throw invalid(known, field);
  }
  if (hasUnknown) {
    const kept = ['type', ...shape.checks.keys()].filter((field) => known[field] !== undefined);
    return checkMessage(Object.fromEntries(kept.map((field) => [field, known[field]])));
  }
  if (known.after !== undefined && isObject(known.after))
    known.after = { offset: known.after.offset, timestampMs: known.after.timestampMs };
  if (Array.isArray(known.early)) known.early = known.early.map(checkMessage);
  return known as FromPage;
}
