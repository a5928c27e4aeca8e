/**
 * Creates the records that `odradek produce` sends. If the input format is JSON, each JSON value becomes a record.
 * Otherwise each line of the input becomes a record. With `--tombstone`, the command reads no input, and sends a single
 * record without a value.
 */
import type { ProducerRecord } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import type { HeaderInput } from '@odradek/protocol';
import { messageOf } from '@odradek/ports/errors';
import { recordOf } from '../../records/envelope.ts';
import { JsonValues } from './json-values.ts';
import type { JsonText } from './json-values.ts';
import { indexOfBytes, linesOf } from '../../records/lines.ts';
import { textLinesOf } from './text-lines.ts';
import { UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export type SourceFormat = 'text' | 'bytes' | 'json' | 'ndjson';

export interface SourceOptions {
  readonly format?: SourceFormat;
  readonly keySeparator?: string;
  readonly key?: string;
  readonly header?: readonly string[];
  readonly partition?: number;
  readonly nullValues?: boolean;
  readonly tombstone?: boolean;
}

export function recordsFrom(
  world: World,
  options: SourceOptions,
): AsyncIterable<readonly ProducerRecord[]> | Iterable<readonly ProducerRecord[]> {
  const isJson = options.format === 'json' || options.format === 'ndjson';
  const forAll = sharedFields(options);
  if (options.tombstone) return [[tombstone(options, forAll)]];
  if (isJson && (options.keySeparator !== undefined || options.nullValues))
    throw new UsageError('--key-separator and --null-values do not work with JSON');
  return isJson ? fromJson(world, options, forAll) : fromText(world, options, forAll);
}

type SharedFields = Pick<ProducerRecord, 'headers' | 'partition'>;

function sharedFields({ header, partition }: SourceOptions): SharedFields {
  return {
    ...(header !== undefined && { headers: header.map(parseHeader) }),
    ...(partition !== undefined && { partition }),
  };
}

function parseHeader(text: string): HeaderInput {
  const at = text.indexOf('=');
  if (at < 0) throw new UsageError(`--header ${text}: expected name=value`);
  return { key: text.slice(0, at), value: utf8Encode(text.slice(at + 1)) };
}

function tombstone({ key }: SourceOptions, forAll: SharedFields): ProducerRecord {
  if (key === undefined) throw new UsageError('--tombstone needs --key');
  return { key: utf8Encode(key), value: null, ...forAll };
}

async function* fromText(
  world: World,
  { format, keySeparator, key, nullValues }: SourceOptions,
  forAll: SharedFields,
): AsyncGenerator<readonly ProducerRecord[], void, undefined> {
  const separator = keySeparator === undefined ? undefined : utf8Encode(keySeparator);
  const fixedKey = key === undefined ? null : utf8Encode(key);
  const record = (line: Uint8Array): ProducerRecord => {
    const at = separator === undefined ? -1 : indexOfBytes(line, separator);
    const value = separator === undefined || at < 0 ? line : line.subarray(at + separator.length);
    return {
      key: at < 0 ? fixedKey : line.subarray(0, at),
      value: nullValues && value.length === 0 ? null : value,
      ...forAll,
    };
  };
  const lines = format === 'bytes' ? linesOf(world.stdin) : textLinesOf(world.stdin);
  for await (const some of lines) yield some.map(record);
}

/** Stops at the first invalid record. The records before it are sent. */
async function* fromJson(
  world: World,
  { key }: SourceOptions,
  forAll: SharedFields,
): AsyncGenerator<readonly ProducerRecord[], void, undefined> {
  const fixedKey = key === undefined ? undefined : utf8Encode(key);
  const values = new JsonValues();
  for await (const lines of textLinesOf(world.stdin, { endsAtReturn: true })) {
    const found: JsonText[] = [];
    let failure: unknown;
    try {
      for (const line of lines) values.add(utf8Decode(line), found);
    } catch (error) {
      failure = error;
    }
    const records: ProducerRecord[] = [];
    for (const { text, line } of found)
      try {
        records.push({
          ...recordOf(text),
          ...(fixedKey !== undefined && { key: fixedKey }),
          ...forAll,
        });
      } catch (cause) {
        const reason = messageOf(cause);
        failure = new Error(`line ${line} of the input: ${reason}`, { cause });
        break;
      }
    yield records;
    if (failure !== undefined) throw failure;
  }
  values.end();
}
