/** The formats in which `odradek tail` prints records. */
import type { ReadRecord } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol';
import { envelopeOf } from '../../records/envelope.ts';
import { hexDump } from './hex-dump.ts';
import { percentFormat } from './percent-format.ts';
import { control } from '../../output/terminal.ts';
import { UsageError } from '../../host/world.ts';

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
  const ofUser = isTerminal ? obeyed : (bytes: Uint8Array): Uint8Array => bytes;
  if (name === 'text')
    return plain(keySeparator === undefined ? undefined : ofUser(utf8Encode(keySeparator)));
  if (name === 'hex') return { begin: '', record: (record) => [hexDump(topic, record)], end: '' };
  if (name === 'json' || name === 'ndjson') return jsonFormat(topic, name === 'json');
  if (!name.includes('%'))
    throw new UsageError(
      `unknown --format ${name}. Use ${FORMATS.join(', ')}, or a template with %`,
    );
  const write = percentFormat(name, ofUser);
  return { begin: '', record: (record) => write(topic, record), end: '' };
}

/** Prints values unchanged, one per line. So the output of `tail` equals the input of `produce`. */
function plain(separator: Uint8Array | undefined): RecordFormat {
  return {
    begin: '',
    record: ({ key, value }) => [
      ...(separator === undefined || key === null ? [] : [key]),
      ...(separator === undefined ? [] : [separator]),
      ...(value === null ? [] : [value]),
      NEW_LINE,
    ],
    end: '',
  };
}

/** The user may put control characters into a template or a separator, for example colours. */
const obeyed = (bytes: Uint8Array): Uint8Array =>
  Buffer.from(
    Buffer.from(bytes)
      .toString('latin1')
      .replace(/[\u0000-\u0008\u000b-\u001f]+/g, control),
    'latin1',
  );

/** Prints one JSON object per line, or one JSON list if `isList`. */
const jsonFormat = (topic: string, isList: boolean): RecordFormat => ({
  begin: isList ? '[\n' : '',
  record: (record, isFirst) => {
    const text = JSON.stringify(envelopeOf(topic, record));
    return [utf8Encode(isList ? `${isFirst ? '' : ',\n'}${text}` : `${text}\n`)];
  },
  end: isList ? '\n]\n' : '',
});
