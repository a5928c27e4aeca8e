/** A call of a mutation is a write without a key. Its value has the arguments, and its version is that of the topic. */
import { SchemaMismatch } from '@odradek/client/client-errors';
import { whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import { lifted, withVersion, type Valued } from '@odradek/client/versions';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { MUTATION_HEADER } from '../records/keys.ts';
import { decodeOwnValue } from '../records/own-value.ts';
import type { Content } from '../records/room-record.ts';
import type { Mutation } from './api.ts';

export const NAME_PATTERN = /^[\w.-]{1,100}$/;

export interface Call {
  readonly name: string;
  /** Of the arguments. */
  readonly version: number;
  readonly value: Uint8Array | null;
}

export function contentOfCall(
  { name, topic, args: format }: Pick<Mutation, 'name' | 'topic' | 'args'>,
  args: unknown,
): MaybePromise<Content> {
  const header = { key: MUTATION_HEADER, value: utf8Encode(`${name}:${format.version ?? 1}`) };
  const headers = withVersion([header], topic.version ?? 1);
  const encoded = args === undefined ? null : format.value.encode(args);
  return whenKnown(encoded, (value) => ({ key: null, value, headers }));
}

/** Undefined for any other write. */
export function callOf({ value, headers }: Valued): Call | undefined {
  const header = headers[0];
  if (header?.key !== MUTATION_HEADER || header.value === null) return undefined;
  const parts = /^([\w.-]{1,100}):([1-9]\d{0,8})$/.exec(utf8Decode(header.value));
  return parts ? { name: parts[1]!, version: Number(parts[2]), value } : undefined;
}

/** Lifted and checked. Rejects with `SchemaMismatch`. */
export async function argumentsOf({ name, args }: Mutation, call: Call): Promise<unknown> {
  const { value } = lifted(args, { value: call.value, headers: withVersion([], call.version) });
  if (value !== null) return decodeOwnValue(args.value, value);
  const checked = await args.value.schema?.['~standard'].validate(undefined);
  if (checked?.issues) throw new SchemaMismatch(`${name} needs arguments`);
  return checked?.value;
}
