/** What a backend in another language can do: each action is a POST with an object of JSON. No rule applies. */
import {
  BufferFull,
  ClientClosed,
  OutcomeUnknown,
  RecordTooLarge,
  SchemaMismatch,
} from '@odradek/client';
import { messageOf } from '@odradek/ports/errors';
import { RoomError } from '@odradek/rooms';
import { ParsedJson, type RoomServer } from '@odradek/rooms/server';
import { HttpError, unavailable, type Call, type Reply } from '../call.ts';
import { parseBody, type JsonBody } from '../json-body.ts';

/** For the names around a value, and for JSON that is less compact than the stored one. */
const BODY_FACTOR = 4;
const ENVELOPE_BYTES = 16 * 1024;

type Check = readonly [expected: string, fits: (value: unknown) => boolean];

const text: Check = ['a string', (value) => typeof value === 'string' && value !== ''];
const anything: Check = ['present', (value) => value !== undefined];
const object: Check = [
  'an object',
  (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
];
const texts: Check = ['a list of strings', (value) => Array.isArray(value) && value.every(text[1])];
const optional = ([expected, fits]: Check): Check => [
  expected,
  (it) => it === undefined || fits(it),
];

/** An action has only the fields that it checks. */
interface Body {
  readonly room: string;
  readonly topic: string;
  readonly key: string;
  readonly author: string;
  readonly user: string;
  readonly value: unknown;
  readonly fields: object;
  readonly removed: readonly string[] | undefined;
}

interface Action {
  readonly checks: { readonly [Field in keyof Body]?: Check };
  run(
    server: RoomServer,
    body: Body,
    idempotencyKey: string | undefined,
    source: Uint8Array,
  ): Promise<object | void>;
}

const WRITE = { room: text, topic: text, author: optional(text) };
const ACTIONS: Readonly<Record<string, Action>> = {
  publish: {
    checks: { ...WRITE, key: optional(text), value: anything },
    run: (server, { room, topic, key, value, author }, idempotencyKey, source) =>
      server.room(room).publish(topic, {
        key,
        value: new ParsedJson(value, source, 'value'),
        author,
        idempotencyKey,
      }),
  },
  update: {
    checks: { ...WRITE, key: text, fields: object, removed: optional(texts) },
    run(server, { room, topic, key, fields, removed = [], author }, idempotencyKey, source) {
      const all = { ...fields, ...Object.fromEntries(removed.map((name) => [name, undefined])) };
      return server.room(room).update<object>(topic, key, new ParsedJson(all, source, 'fields'), {
        author,
        idempotencyKey,
      });
    },
  },
  recheck: {
    checks: { user: optional(text), room: optional(text) },
    run: (server, selection) => server.recheck(selection),
  },
};

/** For a call whose key is checked. */
export async function serveAction(server: RoomServer, call: Call, name: string): Promise<Reply> {
  if (!Object.hasOwn(ACTIONS, name))
    throw new HttpError(404, `the actions are ${Object.keys(ACTIONS).join(', ')}`);
  if (call.method !== 'POST') throw new HttpError(405, 'backends use POST', { allow: 'POST' });
  const { checks, run } = ACTIONS[name]!;
  const bytes = await call.readBody(BODY_FACTOR * server.app.limits.recordBytes + ENVELOPE_BYTES);
  const json = parsed(bytes);
  const body = checked(json.value as Record<string, unknown>, checks);
  try {
    const result = (await run(server, body, call.header('idempotency-key'), json.bytes)) ?? {};
    return {
      status: 200,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(result),
    };
  } catch (error) {
    throw httpErrorOf(error);
  }
}

function parsed(bytes: Uint8Array): JsonBody {
  try {
    return parseBody(bytes);
  } catch (error) {
    throw new HttpError(400, `the body is no JSON in UTF-8: ${messageOf(error)}`);
  }
}

function checked(body: Record<string, unknown>, checks: Action['checks']): Body {
  if (!object[1](body)) throw new HttpError(400, 'the body must be an object');
  if (Object.keys(body).some((field) => !Object.hasOwn(checks, field)))
    throw new HttpError(400, `the body may have only ${Object.keys(checks).join(', ')}`);
  for (const [field, [expected, fits]] of Object.entries(checks))
    if (!fits(body[field])) throw new HttpError(400, `\`${field}\` must be ${expected}`);
  return body as unknown as Body;
}

function httpErrorOf(error: unknown): unknown {
  const message = messageOf(error);
  if (error instanceof RangeError || error instanceof SchemaMismatch)
    return new HttpError(400, message);
  if ([BufferFull, ClientClosed, OutcomeUnknown].some((type) => error instanceof type))
    return unavailable(message);
  if (error instanceof RecordTooLarge) return new HttpError(413, message);
  if (!(error instanceof RoomError)) return error;
  if (error.errorName === 'ServerOutdated') return unavailable(message);
  return new HttpError(error.errorName === 'RowMissing' ? 409 : 400, message);
}
