/** Runs a topic's migrations and its schema. What they throw becomes a refusal, unless it is an outage. */
import { SchemaMismatch } from '@odradek/client';
import { validated } from '@odradek/client/internals';
import { lifted, type Valued } from '@odradek/client/versions';
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode } from '@odradek/protocol/core';
import type { AnyTopic } from '../../app/rules.ts';
import { decodeOwnValue } from '../../records/own-value.ts';
import { copyOfJson } from '../../records/json.ts';
import { isOutage } from '../failure-policy.ts';
import { RuleFailed, type Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { Late, inTime, type MaybePromise } from '../waiting.ts';
import { refused } from './validate-form.ts';

export const parse = (bytes: Uint8Array | null | undefined): unknown =>
  bytes && JSON.parse(utf8Decode(bytes));

/** In the server's version. */
export function presentValue(
  services: Services,
  topic: AnyTopic,
  record: Valued,
): Uint8Array | null | Refused {
  try {
    return lifted(topic, record).value;
  } catch (error) {
    return refusalOf(services, topic, error);
  }
}

export function uncheckedValue(services: Services, topic: AnyTopic, row: Valued): object {
  const value = presentValue(services, topic, row);
  try {
    return Object(parse(value === null || 'reason' in value ? row.value : value));
  } catch {
    return {};
  }
}

export type Decoded = { value: unknown } | Refused;

export const mismatch = (error: unknown): Refused =>
  refused('SchemaMismatch', messageOf(error).slice(0, 1000));

/** Takes what a schema or a migration has thrown. Throws `RuleFailed` for an outage. */
export function refusalOf(
  { warnings }: Services,
  { name }: Pick<AnyTopic, 'name'>,
  error: unknown,
  isProbe = false,
): Refused {
  // The error of a parser quotes the writer's text, which could read like an outage.
  const isMalformed = (error as Error | undefined)?.cause instanceof SyntaxError;
  if (error instanceof Late || (!isMalformed && isOutage(error))) {
    warnings.warn('a schema has not answered, and will be asked again', { topic: name, error });
    throw new RuleFailed('a schema of the app has failed: the server tries again', {
      cause: error,
    });
  }
  if (!isProbe && !(error instanceof SchemaMismatch))
    warnings.warn('a schema or a migration has thrown', { topic: name, error });
  return mismatch(error);
}

export interface DecodeOptions {
  /** The value is wrong on purpose, so a failure is not logged. */
  readonly isProbe?: boolean;
  /** For a write that holds no turn in its room yet. */
  readonly isUntimed?: boolean | undefined;
}

/** For a topic with a schema. Undefined unless its format and the bytes are JSON. */
export function parsedForSchema({ value: codec }: AnyTopic, bytes: Uint8Array): unknown {
  if (codec.format?.serde !== 'json') return undefined;
  try {
    return parse(bytes);
  } catch {
    // `decoded` meets the same error, and reports it.
    return undefined;
  }
}

/** `parsed` is a result of `parsedForSchema`. The schema gets a copy of it, because some schemas change their input. */
export function decoded(
  services: Services,
  topic: AnyTopic,
  bytes: Uint8Array | null,
  options?: DecodeOptions,
  parsed?: unknown,
): MaybePromise<Decoded> {
  if (bytes === null) return { value: null };
  try {
    const value =
      parsed === undefined
        ? decodeOwnValue(topic.value, bytes, true)
        : validated(topic.value.schema!, copyOfJson(parsed), `${topic.name}'s value`);
    return value instanceof Promise ? decodedInTime(services, topic, value, options) : { value };
  } catch (error) {
    return refusalOf(services, topic, error, options?.isProbe);
  }
}

/** A schema is code of the app, too, and may hang. */
async function decodedInTime(
  services: Services,
  topic: AnyTopic,
  value: Promise<unknown>,
  options: DecodeOptions | undefined,
): Promise<Decoded> {
  const { clock, app } = services;
  try {
    return {
      value: await (options?.isUntimed ? value : inTime(clock, app.limits.ruleTimeoutMs, value)),
    };
  } catch (error) {
    return refusalOf(services, topic, error, options?.isProbe);
  }
}
