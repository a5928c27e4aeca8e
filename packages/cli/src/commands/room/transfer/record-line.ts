/** The lines of an export: a first one, one for each record, and a last one, by which a cut file is recognised. */
import { utf8Encode } from '@odradek/protocol';
import { topicOrTable, type App } from '@odradek/rooms/app';
import { carriedOf, type CarriedRecord } from '@odradek/rooms/operator';
import { fieldsOf } from '@odradek/rooms/records';
import { bytesOf, field, headersOf, textOf } from '../../../records/envelope.ts';
import { BadLine, wholeCharacters } from './bad-line.ts';

export const FORMAT = 1;
export const FIRST_LINE = `{"odradek":"rooms","format":${FORMAT}}\n`;
export const LAST_LINE = '{"odradek":"end"}\n';

type Fields = Readonly<Record<string, unknown>>;

const VALUE_FIELDS = ['value', 'valueText', 'valueBase64'];
const FIELDS = new Set([
  ...['room', 'topic', 'id', 'key', 'author', 'timestampMs', 'editedMs', 'version', 'headers'],
  ...VALUE_FIELDS,
]);
/** Node's decoder would skip other characters. */
const BASE64 = /^[\w+/-]*={0,2}$/;

export function lineOf(record: CarriedRecord): string {
  const { room, topic, id, key, author, timestampMs, editedMs, version, headers, value } = record;
  const start = JSON.stringify({
    room,
    topic,
    id,
    key: key ?? undefined,
    author: author ?? undefined,
    timestampMs,
    editedMs,
    version: version === 1 ? undefined : version,
    headers:
      headers.length === 0
        ? undefined
        : headers.map((header) => ({ name: header.key, ...field('value', header.value) })),
  });
  return `${start.slice(0, -1)},${valueFieldOf(value)}}\n`;
}

/** An object or a list stands in the line with its own bytes, so its numbers keep their digits. */
function valueFieldOf(value: Uint8Array | null): string {
  if (value === null) return '"value":null';
  const text = textOf(value);
  if (text === undefined) return `"valueBase64":"${Buffer.from(value).toString('base64')}"`;
  return /^[[{].*[\]}]$/.test(text) && isJson(text)
    ? `"value":${text}`
    : `"valueText":${JSON.stringify(text)}`;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Whether `odradek room tail --json` has printed it. */
export const isOfTail = (fields: Fields): boolean =>
  ['room', 'topic', 'partition', 'offset'].every((name) => name in fields);

/** Takes a line and its parsed fields. Throws `BadLine`. */
export function recordOfLine(app: App, line: string, fields: Fields): CarriedRecord {
  const [room, topic] = [text(fields, 'room'), text(fields, 'topic')];
  if (room === undefined || topic === undefined)
    throw new BadLine('it has no "room" and "topic". For plain values, pass --room and --topic');
  const key = text(fields, 'key') ?? null;
  const author = text(fields, 'author') ?? null;
  const headers = headersIn(fields);
  if (VALUE_FIELDS.filter((name) => name in fields).length !== 1)
    throw new BadLine(`it needs exactly one of ${VALUE_FIELDS.join(', ')}`);
  const base64 = text(fields, 'valueBase64') ?? '';
  if (!BASE64.test(base64) || (base64.length - (/=?=$/.exec(base64)?.[0].length ?? 0)) % 4 === 1)
    throw new BadLine('valueBase64: this is not base64');
  if (isOfTail(fields)) {
    const [table, timestampMs] = [text(fields, 'table'), whole(fields, 'timestamp', -1)];
    const value = bytesOf(fields, 'value');
    const hasIds = topicOrTable(app, topic)?.keep !== 'latest';
    const offset = hasIds ? whole(fields, 'offset', 0) : undefined;
    return carriedOf(room, { topic, table, key, author, timestampMs, value, headers }, offset);
  }
  const unknown = Object.keys(fields).find((name) => !FIELDS.has(name));
  if (unknown !== undefined)
    throw new BadLine(`${unknown}: a record has only ${[...FIELDS].join(', ')}`);
  return {
    ...{ room, topic, key, author, headers },
    id: text(fields, 'id'),
    timestampMs: whole(fields, 'timestampMs', 0),
    editedMs: whole(fields, 'editedMs', 0),
    version: whole(fields, 'version', 1) ?? 1,
    value: valueIn(line, fields, topicOrTable(app, topic)?.value.format?.serde === 'string'),
  };
}

function valueIn(line: string, fields: Fields, isOfTexts: boolean): Uint8Array | null {
  const { value } = fields;
  const given = isOfTexts && typeof value === 'string' ? value : text(fields, 'valueText');
  if (given !== undefined) return utf8Encode(wholeCharacters('value', given));
  if (value === undefined || value === null) return bytesOf(fields, 'value');
  return utf8Encode(fieldsOf(utf8Encode(line)).get('value')!);
}

function headersIn({ headers }: Fields): CarriedRecord['headers'] {
  try {
    return headers === undefined ? [] : headersOf(headers);
  } catch (cause) {
    throw new BadLine(`headers: ${(cause as Error).message}`, { cause });
  }
}

function text(fields: Fields, name: string): string | undefined {
  const value = fields[name] ?? undefined;
  if (value === undefined) return undefined;
  if (typeof value === 'string') return wholeCharacters(name, value);
  throw new BadLine(`${name}: expected a text`);
}

function whole(fields: Fields, name: string, min: number): number | undefined {
  const value = (fields[name] ?? undefined) as number | undefined;
  if (value === undefined || (Number.isSafeInteger(value) && value >= min)) return value;
  throw new BadLine(`${name}: expected a whole number from ${min} on`);
}
