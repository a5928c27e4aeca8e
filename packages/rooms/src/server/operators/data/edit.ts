/** Stores an operator's edit as a write of the server, unless the record has changed since the operator saw it. */
import { SchemaMismatch } from '@odradek/client';
import { isEventTable } from '../../../app/tables.ts';
import { RoomError } from '../../../client/errors.ts';
import { BrowseError, type Edit } from '../../../operator/data/api.ts';
import { storedKeyOf } from '../../../queries/tables.ts';
import { isNewer, validate } from '../../admission/gate.ts';
import { refused } from '../../admission/validate-form.ts';
import { WRITERS } from '../../admission/writers.ts';
import { changeMark } from '../../log/change-marks.ts';
import { FOLLOWS_TABLE } from '../../log/followed-rows.ts';
import { claimOfEvent, type LogRecord } from '../../log/log-record.ts';
import type { DecidedWrite } from '../../log/writes/server-writer.ts';
import type { Accepted } from '../../log/writes/write.ts';
import { decisionOf } from '../../server-code/owner-writes.ts';
import { editedContent } from './edited-content.ts';
import { invalid } from './requests.ts';
import { findRecord, storedKeyIn, type RoomTable } from './room-table.ts';
import { holdsEvents, whyNotEditable } from './tables.ts';

const CONFLICT = refused('NotAllowed', 'the record has changed');

type Decision = Omit<DecidedWrite, 'room'>;

export async function applyEdit(
  place: RoomTable,
  edit: Edit,
  idempotencyKey: string | undefined,
): Promise<{ readonly offset: number }> {
  const { services, partition, room, table, topic } = place;
  const { id } = edit;
  const reason = whyNotEditable(services.app, table);
  if (reason !== undefined) throw new BrowseError('NotAllowed', reason);
  if (edit.value === null && (id === undefined || edit.expectedOffset === null))
    throw invalid('A new record needs a value.');
  if (holdsEvents(table) && (id === undefined) !== (edit.expectedOffset === null))
    throw invalid(
      'A new event has neither `id` nor `expectedOffset`, and a change of an event needs both.',
    );
  const version = table.version ?? 1;
  if (edit.value !== null && (edit.expectedVersion ?? version) !== version)
    throw new BrowseError(
      'Conflict',
      `The table has changed to version ${version} since you opened this record, so nothing was saved.`,
    );
  const replaced = id && (await partition.whenSynced(() => findRecord(place, id)));
  if (replaced && isNewer(table, replaced))
    throw new BrowseError(
      'NotAllowed',
      'A newer version of the app has written this record. Edit it on a server with that version.',
    );
  const key = keyOfEdit(place, edit, replaced);
  const content = await admitted(place, key, edit.value, replaced);
  const decision =
    id === undefined
      ? addingEvent(place, content)
      : partition.hasRows
        ? replacingRow(place, edit, key!, content, replaced)
        : changingEvent(place, edit, content, replaced);
  services.rechecks.expectRecord();
  try {
    const write = { ...decision, room, idempotencyKey };
    const { offset } = await services.serverWriter.submit(
      services.logs.of(topic, room),
      content.value?.length ?? 0,
      write,
    );
    return { offset };
  } catch (error) {
    throw error instanceof RoomError ? refusalOf(error, edit) : error;
  }
}

/** The stored key. A new event of a table gets its key when it is written, so '0' stands in for that. */
export function keyOfEdit(
  place: RoomTable,
  { id }: Edit,
  replaced: LogRecord | undefined,
): string | null {
  if (!place.partition.hasRows) return null;
  return (
    replaced?.key ??
    (isEventTable(place.table) ? storedKeyOf(place.tableName, '0') : storedKeyIn(place, id))
  );
}

async function admitted(
  place: RoomTable,
  key: string | null,
  value: unknown,
  replaced: LogRecord | undefined,
): Promise<Accepted> {
  const { services, topic, room } = place;
  const content = await editedContent(place, value, replaced);
  if (value === null) return content;
  const verdict = await validate(
    WRITERS.operator,
    { services },
    { ...content, topic, room, key },
    replaced,
  );
  if ('reason' in verdict) throw new SchemaMismatch(verdict.reason);
  return content;
}

function addingEvent({ services, partition, room, table }: RoomTable, content: Accepted): Decision {
  const write = { room, topic: table.name, key: null, author: null };
  const type = partition.hasRows ? 'event of table' : 'record';
  return { ...write, ...decisionOf(services, partition, { ...write, change: { type, content } }) };
}

function replacingRow(
  { services, topic }: RoomTable,
  { expectedOffset }: Edit,
  key: string,
  content: Accepted,
  replaced: LogRecord | undefined,
): Decision {
  const isExpected = (row: LogRecord | undefined): boolean =>
    (row?.offset ?? null) === expectedOffset;
  return {
    key,
    // Views and rules may depend on the author.
    author: content.value === null ? null : (replaced?.author ?? null),
    needsPrevious: true,
    decide(row) {
      if (services.followedRows.has(topic, row)) return FOLLOWS_TABLE;
      return isExpected(row) && isExpected(replaced) ? content : CONFLICT;
    },
  };
}

function changingEvent(
  { partition, room }: RoomTable,
  { expectedOffset }: Edit,
  content: Accepted,
  event: LogRecord | undefined,
): Decision {
  return {
    key: null,
    author: null,
    needsPrevious: false,
    claim: event && claimOfEvent({ offset: event.offset, timestampMs: event.timestampMs }),
    decide: () =>
      partition.ask(({ events }) =>
        event && events.valueAt(room, event.offset) === expectedOffset
          ? changeMark(event, content)
          : CONFLICT,
      ),
  };
}

function refusalOf({ reason }: RoomError, { expectedOffset }: Edit): BrowseError {
  if (reason !== CONFLICT.reason)
    return new BrowseError('NotAllowed', `The edit was refused: ${reason}.`);
  return new BrowseError(
    'Conflict',
    expectedOffset === null
      ? 'A row with this key exists already.'
      : 'The record was changed or deleted after you opened it, so nothing was saved.',
  );
}
