/**
 * Encodes responses with @odradek/protocol and decodes them with @platformatic/kafka. The decoded values must equal the
 * original values.
 */
import { seeds } from '@odradek/ports/testing';
import * as platformatic from '@platformatic/kafka';
import { describe, expect, it } from 'vitest';
import type { Shape } from '../schema/fields.ts';
import { encode } from '../schema/message.ts';
import { apis, arbitraryBody, seeded } from '../testing/index.ts';

interface TheirApi {
  readonly api: { readonly key: number; readonly version: number };
  readonly parseResponse: (
    correlationId: number,
    apiKey: number,
    apiVersion: number,
    reader: platformatic.Reader,
  ) => unknown;
}

const theirs = Object.entries(platformatic as unknown as Record<string, Partial<TheirApi>>)
  .filter((entry): entry is [string, TheirApi] => entry[1]?.parseResponse !== undefined)
  // The client also knows versions that Kafka 4 has removed.
  .filter(([, { api }]) =>
    apis.some(({ key, response }) => key === api.key && api.version >= response.info.versions[0]),
  );

describe('@platformatic/kafka decodes our responses', () => {
  it('for a large number of messages', () => {
    expect(theirs.length).toBeGreaterThan(90);
  });

  it.each(theirs)('%s', (_, { api, parseResponse }) => {
    const { response } = apis.find(({ key }) => key === api.key)!;
    for (const seed of seeds(3)) {
      const arbitrary = arbitraryBody(response, api.version, seeded(seed));
      const ours = decodablePart(arbitrary as Values, response.shape(), api.version);
      const bytes = Buffer.concat(encode(response, api.version, ours as never));
      const reader = platformatic.Reader.from(bytes);
      const read = toOurTypes(parseResponse(0, api.key, api.version, reader));
      expect(read).toEqual(common(ours, read));
      // @platformatic/kafka does not read the tagged fields at the end: those of the response and those of its last
      // struct. Without fields each takes one byte.
      expect(reader.remaining).toBeLessThanOrEqual(2);
    }
  });
});

type Values = Record<string, unknown>;

/**
 * Removes what the comparison cannot contain: error codes, because @platformatic/kafka throws them; record batches,
 * because random ones are invalid; tagged fields; and fields that the version does not have.
 */
function decodablePart(body: Values, shape: Shape, version: number): Values {
  const result: Values = {};
  for (const [name, { kind, options }] of Object.entries(shape)) {
    const value = body[name];
    if (options.tag !== undefined || version < (options.since ?? 0)) continue;
    if (version > (options.until ?? Infinity)) continue;
    const inner = kind.type === 'array' ? kind.element : kind;
    if (/errorCode$/i.test(name)) result[name] = 0;
    else if (name === 'recordErrors') result[name] = [];
    else if (inner.type === 'records') result[name] = new Uint8Array();
    else if (inner.type !== 'struct' || value === null) result[name] = value;
    else if (kind.type !== 'array')
      result[name] = decodablePart(value as Values, inner.shape, version);
    else
      result[name] = (value as Values[]).map((element) =>
        decodablePart(element, inner.shape, version),
      );
  }
  return result;
}

/** Converts the numbers, ids and bytes of @platformatic/kafka to our types. */
function toOurTypes(value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value);
  if (typeof value === 'string') {
    return /^[0-9a-f]{8}(-[0-9a-f]{4}){4}/.test(value) ? value.replaceAll('-', '') : value;
  }
  if (value instanceof Uint8Array) return Uint8Array.from(value);
  if (Array.isArray(value)) return value.map(toOurTypes);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [name, toOurTypes(inner)]),
  );
}

/** Keeps only the fields that both implementations have with the same name. */
function common(ours: unknown, theirs: unknown): unknown {
  if (Array.isArray(theirs)) {
    return Array.from((ours ?? []) as unknown[], (element, i) => common(element, theirs[i]));
  }
  if (typeof theirs !== 'object' || theirs === null || theirs instanceof Uint8Array) return ours;
  const known = ours as Values;
  return Object.fromEntries(
    Object.entries(theirs).map(([name, their]) => [
      name,
      known[name] === undefined ? their : common(known[name], their),
    ]),
  );
}
