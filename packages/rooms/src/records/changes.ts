/** The headers by which pages and servers tell each other of an edited, a removed or an erased event. */
import { utf8Decode } from '@odradek/protocol/utf8';
import type { Content, Position } from './room-record.ts';

/**
 * As a record's first header, it makes the record a change of the event `OFFSET@TIMESTAMP`, or with `ALL_OF_AUTHOR` of all
 * earlier events of its author. Without a value the change removes. A page adds a space and its own id of the event.
 */
export const REPLACES_HEADER = 'odradek.replaces';
export const ALL_OF_AUTHOR = '*';
/** `TIMESTAMP@OFFSET` of an event's last edit. It has only the time while the edit is pending. */
export const EDITED_HEADER = 'odradek.edited';
/** In an event that was imported, or sent again after a restore, and in its changes: the id that the event had at first. */
export const ID_HEADER = 'odradek.id';

export function headerText(
  { headers }: Pick<Content, 'headers'>,
  name: string,
): string | undefined {
  const value = headers.find(({ key }) => key === name)?.value;
  return value ? utf8Decode(value) : undefined;
}

export const targetOf = (record: Content): string | undefined =>
  headerText(record, REPLACES_HEADER);

export const editOf = (record: Content): string | undefined => headerText(record, EDITED_HEADER);

/** The `id` of an event on every page but the one that has written it. */
export const sharedIdOf = (event: Pick<Content, 'headers'> & Position): string =>
  headerText(event, ID_HEADER) ?? `${event.offset}@${event.timestampMs}`;

export const idHeadersOf = ({ headers }: Pick<Content, 'headers'>): Content['headers'] =>
  headers.filter(({ key }) => key === ID_HEADER);

/** A program may publish the headers of a message that it has received. These two are only true of that message. */
export const withoutReceived = (headers: Content['headers']): Content['headers'] =>
  headers.filter(({ key }) => key !== ID_HEADER && key !== EDITED_HEADER);

/** A pending edit lacks the id of its event. */
export const editedBy = <Event extends Content>(event: Event, edit: Content): Event => ({
  ...event,
  value: edit.value,
  headers: [...edit.headers.slice(1), ...(headerText(edit, ID_HEADER) ? [] : idHeadersOf(event))],
});
