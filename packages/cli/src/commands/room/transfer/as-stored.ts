/** Gives a plain value the form that a page would store, with the schema's defaults and conversions. Indexes see only that. */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { topicOrTable, type App } from '@odradek/rooms/app';
import { isEvent, type CarriedRecord } from '@odradek/rooms/operator';
import { BadLine } from './bad-line.ts';
import type { Remarks } from './remarks.ts';
import { remarkOnDropped } from './schema-changes.ts';

/** A default may be random. So an event that the schema has changed gets a digest of what the file had, for a repeated import. */
const SOURCE_HEADER = 'imported-from';
const DIGEST_LENGTH = 22;

/** For a record that has passed the check. Throws `BadLine`. */
export async function asStored(
  app: App,
  record: CarriedRecord,
  remarks?: Remarks,
): Promise<CarriedRecord> {
  const codec = topicOrTable(app, record.topic)!.value;
  const given = record.value;
  if (given === null || codec.schema === undefined || codec.format?.serde !== 'json') return record;
  const parsed = (bytes: Uint8Array): unknown => JSON.parse(utf8Decode(bytes));
  let value: Uint8Array;
  try {
    value = await codec.encode(parsed(given));
  } catch (cause) {
    throw new BadLine(messageOf(cause), { cause });
  }
  const [before, after] = [parsed(given), parsed(value)];
  if (isDeepStrictEqual(after, before)) return record;
  if (remarks !== undefined) remarkOnDropped(before, after, remarks);
  if (!isEvent(app, record)) return { ...record, value };
  const digest = createHash('sha256').update(given).digest('base64url').slice(0, DIGEST_LENGTH);
  return { ...record, value, headers: [{ key: SOURCE_HEADER, value: utf8Encode(digest) }] };
}

/** What tells an event from others with the same key, author and time. */
export const identityOf = ({ headers, value }: CarriedRecord): Uint8Array | null =>
  headers.find(({ key }) => key === SOURCE_HEADER)?.value ?? value;
