/** The formats in which `odradek tail` prints records. */
import type { ReadRecord } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol';
import { envelopeOf } from './envelope.ts';
import { hexDump } from './hex-dump.ts';
import { percentFormat } from './percent-format.ts';
import { UsageError } from './world.ts';

export interface FormatOptions {
  readonly format?: string;
  readonly json?: boolean;
  readonly keySeparator?: string;
}

export interface RecordFormat {
  readonly begin: string;
  /** Returns the bytes of one record. `isFirst` is false if a separator is needed. */
  readonly record: (record: ReadRecord, isFirst: boolean) => readonly Uint8Array[];
  readonly end: string;
}

export const FORMATS = ['text', 'json', 'ndjson', 'hex'] as const;
const NEW_LINE = utf8Encode('\n');

export function recordFormat(
  topic: string,
  { format, json, keySeparator }: FormatOptions,
  isTerminal: boolean,
): RecordFormat {
  const name = format ?? (json ? 'ndjson' : 'text');
  if (json && name !== 'ndjson' && name !== 'json')
    throw new UsageError(`--json cannot be combined with --format ${name}`);
  if (keySeparator !== undefined && name !== 'text')
    throw new UsageError('--key-separator works only with --format text');
  if (name === 'text') return plain(keySeparator, isTerminal);
  if (name === 'hex') return { begin: '', record: (record) => [hexDump(topic, record)], end: '' };
  if (name === 'json' || name === 'ndjson') return jsonFormat(topic, name === 'json');
  if (!name.includes('%'))
    throw new UsageError(
      `unknown --format ${name}. Use ${FORMATS.join(', ')}, or a template with %`,
    );
  const write = percentFormat(name);
  return { begin: '', record: (record) => write(topic, record), end: '' };
}

/**
 * Prints values unchanged, one per line. So the output of `tail` equals the input of `produce`. On a terminal,
 * control characters are escaped.
 */
function plain(keySeparator: string | undefined, isTerminal: boolean): RecordFormat {
  const shown = isTerminal ? escapeControls : (bytes: Uint8Array): Uint8Array => bytes;
  const separator = keySeparator === undefined ? undefined : utf8Encode(keySeparator);
  return {
    begin: '',
    record: ({ key, value }) => [
      ...(separator === undefined || key === null ? [] : [shown(key)]),
      ...(separator === undefined ? [] : [separator]),
      ...(value === null ? [] : [shown(value)]),
      NEW_LINE,
    ],
    end: '',
  };
}

/** Prints one JSON object per line, or one JSON list if `isList`. */
const jsonFormat = (topic: string, isList: boolean): RecordFormat => ({
  begin: isList ? '[\n' : '',
  record: (record, isFirst) => {
    const text = JSON.stringify(envelopeOf(topic, record));
    return [utf8Encode(isList ? `${isFirst ? '' : ',\n'}${text}` : `${text}\n`)];
  },
  end: isList ? '\n]\n' : '',
});

const SPACE = 0x20;
const DELETE = 0x7f;
const isControl = (byte: number): boolean =>
  (byte < SPACE && byte !== 0x09 && byte !== 0x0a) || byte === DELETE;

/** Replaces control characters with ^X, except tabs and line feeds. */
function escapeControls(bytes: Uint8Array): Uint8Array {
  if (!bytes.some(isControl)) return bytes;
  const shown: number[] = [];
  for (const byte of bytes)
    if (isControl(byte)) shown.push(0x5e, byte ^ 0x40);
    else shown.push(byte);
  return Uint8Array.from(shown);
}
