/** Parses the requests of the data browser, and checks their form. */
import { jsonIn } from '../../../files/find-references.ts';
import { isFileRef } from '../../../files/reference.ts';
import { BrowseError, ROWS_PER_PAGE_MAX, type RoomData } from '../../../operator/data/api.ts';
import { problemOfJson } from '../../../records/json.ts';
import { problemOfRoom } from '../../../records/keys.ts';

export type CallName = keyof RoomData;
export type ArgumentsOf<Name extends CallName> = Name extends 'tables'
  ? object
  : Parameters<RoomData[Name]>[0];
export type DataRequest = {
  [Name in CallName]: { readonly call: Name } & ArgumentsOf<Name>;
}[CallName];

export const VALUE_BYTES_MAX: number = 4 * 2 ** 20;
export const VALUE_DEPTH_MAX = 128;
/** Of a request without a value. */
const REQUEST_BYTES_MAX = 256 * 1024;
const TEXT_LENGTH_MAX = 1024;

type Check = readonly [expected: string, fits: (value: unknown) => boolean];

export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const isOffset = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0;
const isText = (value: unknown): value is string =>
  typeof value === 'string' && value.length <= TEXT_LENGTH_MAX;
const optional = ([expected, fits]: Check): Check => [
  expected,
  (it) => it === undefined || fits(it),
];

const TEXT: Check = [`a text of at most ${TEXT_LENGTH_MAX} characters`, isText];
const OFFSET: Check = ['a whole number from 0 on', isOffset];
const OBJECT: Check = ['an object', isObject];
const VALUE: Check = ['a value or null', (it) => it !== undefined];
const ROOM: Check = ['the name of a room', (it) => isText(it) && problemOfRoom(it) === undefined];
const USER: Check = [
  'an object with a text as its `id`',
  (it) => isObject(it) && isText(it['id']) && it['id'] !== '',
];
const ID: Check = [
  '{ key } or { offset }',
  (it) =>
    isObject(it) &&
    Object.keys(it).length === 1 &&
    (typeof it['key'] === 'string' || isOffset(it['offset'])),
];
const IN_TABLE = { room: ROOM, table: TEXT };
const EDIT = {
  ...IN_TABLE,
  id: optional(ID),
  value: VALUE,
  expectedOffset: ['an offset or null', (it) => it === null || isOffset(it)] as Check,
  expectedVersion: optional(OFFSET),
};

const CHECKS: { readonly [Name in CallName]: Record<keyof ArgumentsOf<Name>, Check> } = {
  tables: {},
  counts: { room: ROOM },
  relations: IN_TABLE,
  rows: {
    ...IN_TABLE,
    index: optional(TEXT),
    where: optional(OBJECT),
    key: optional(VALUE),
    filter: optional(OBJECT),
    order: optional(["'asc' or 'desc'", (it) => it === 'asc' || it === 'desc']),
    contains: optional(TEXT),
    after: optional(['a text', (it) => typeof it === 'string']),
    count: [
      `a whole number from 1 to ${ROWS_PER_PAGE_MAX}`,
      (it) => isOffset(it) && it >= 1 && it <= ROWS_PER_PAGE_MAX,
    ],
    user: optional(USER),
    withHidden: optional(['true or false', (it) => typeof it === 'boolean']),
  },
  revision: IN_TABLE,
  record: { ...IN_TABLE, id: ID, user: optional(USER) },
  history: { ...IN_TABLE, id: ID, before: optional(OFFSET) },
  edit: EDIT,
  fileBytes: { ...IN_TABLE, id: ID, file: ['a reference to a file', isFileRef], start: OFFSET },
  user: { id: TEXT },
  access: { room: ROOM, user: USER },
  tryWrite: { ...EDIT, user: USER },
};

export const invalid = (message: string): BrowseError => new BrowseError('InvalidRequest', message);

/** The result has only the fields that the call takes. Throws `BrowseError`. */
export function parseRequest(call: string, body: Uint8Array): DataRequest {
  if (!Object.hasOwn(CHECKS, call))
    throw invalid('This server does not know the call. It may be older than the console.');
  const checks: Readonly<Record<string, Check>> = CHECKS[call as CallName];
  const bytesMax = REQUEST_BYTES_MAX + ('value' in checks ? VALUE_BYTES_MAX : 0);
  if (body.length > bytesMax) throw invalid(`The request may have at most ${bytesMax} bytes.`);
  const given = objectIn(body);
  const request: Record<string, unknown> = { call };
  for (const [name, [expected, fits]] of Object.entries(checks)) {
    if (!fits(given[name])) throw invalid(`\`${name}\` must be ${expected}.`);
    if (given[name] !== undefined) request[name] = given[name];
  }
  return request as DataRequest;
}

function objectIn(body: Uint8Array): Record<string, unknown> {
  const problem = problemOfJson(body, VALUE_DEPTH_MAX + 1);
  if (problem !== undefined) throw invalid(`The request cannot be read: ${problem}.`);
  const parsed = jsonIn(body);
  if (!isObject(parsed)) throw invalid('The request must be an object of JSON.');
  return parsed;
}
