/**
 * Merges a Yjs document into its room. A document is a set of updates, each a field of some row, and writers use the same
 * keys again and again (docs/internals/yjs.md). A row from a file must therefore not replace the one with its key. Each
 * update gets a row of its own, under a key that no writer uses, so that not even one who types meanwhile loses anything.
 */
import { hash } from 'node:crypto';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { topicOrTable, type App } from '@odradek/rooms/app';
import type { CarriedRecord } from '@odradek/rooms/operator';
import { BadLine } from './bad-line.ts';

/** The row that names the format, and the one in which writers who are long gone have asked for a turn. */
const HEAD = 'head';
const CLAIMS = 'claims';
const KEY_LENGTH = 22;

export const isOfDocument = (app: App, { topic }: CarriedRecord): boolean =>
  topicOrTable(app, topic)?.hasSets === true;

function fieldsIn({ value }: CarriedRecord): object {
  try {
    return Object(JSON.parse(utf8Decode(value!))) as object;
  } catch {
    // A Kafka program has damaged this row of the room. The rows of the file have been checked.
    return {};
  }
}

/** Takes a row of the file or of the room. A part with the same key is the same update, wherever the room has it. */
export function partsOfDocument(row: CarriedRecord): CarriedRecord[] {
  if (row.key === HEAD) return [row];
  if (row.key === CLAIMS) return [];
  return Object.entries(fieldsIn(row)).map(([name, text]: [string, unknown]) => {
    const value = utf8Encode(JSON.stringify({ [name]: text }));
    return { ...row, key: `i${hash('sha256', value, 'base64url').slice(0, KEY_LENGTH)}`, value };
  });
}

/** Throws `BadLine` for the head of a document in another format, whose updates must not be mixed with the room's. */
export function checkFormat(app: App, row: CarriedRecord): void {
  const { problemOfRow } = topicOrTable(app, row.topic)!;
  if (row.key === HEAD && problemOfRow?.(HEAD, fieldsIn(row), undefined) !== undefined)
    throw new BadLine('this Yjs document has a format that the app does not know');
}
