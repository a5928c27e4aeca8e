/** The one place where a committed record gets its meaning for the state of its room. */
import type { PartitionStore } from '../../store/partition-store.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { changeIn, eventNamesIn, ownerOf } from './change-marks.ts';
import { TRACES_KEY, traceIn } from './erased-events.ts';
import { deletedEventKeyOf } from './event-endings.ts';
import {
  SERVER_WRITER,
  RIVAL_CLAIM,
  STREAM_STATE_KEY,
  earlyChangesKeyOf,
  firstPositionKeyOf,
  hasSignedPosition,
  isOfPage,
  parseProof,
  producerKeyOf,
  undoneWritesKeyOf,
  type LogRecord,
} from './log-record.ts';
import { noteReuse } from './reused-keys.ts';
import {
  ERASED_VERSION,
  resentTimeKeyOfRow,
  resentVersionKeyOf,
  succeededTagIn,
  tagOf,
} from './row-versions.ts';
import { resultBytesOf, storedBytesOf } from './sizes.ts';

/** Takes the records of rooms in the order of the log. */
export function applyRecord(store: PartitionStore, record: LogRecord, hasRows: boolean): void {
  if (!store.takes(record.offset)) return;
  const { state } = store;
  const isRemembered = record.offset >= (store.inheritance?.writesTo ?? 0);
  try {
    if (!hasRows && record.mark === undefined) return applyEvent(state, record, isRemembered);
    const { room, offset, mark } = record;
    if (isRemembered) rememberWrite(state.writes, record);
    if (hasRows && (mark === 'deleted' || mark === 'erased') && state.rooms.get(room).id > 0)
      store.requestErasure();
    if (mark === 'deleted') state.rooms.delete(room, offset);
    else if (mark !== undefined) applyMark(state, record, hasRows);
    else {
      if (isRemembered && record.acceptedMs < record.timestampMs)
        for (const key of [resentVersionKeyOf(tagOf(record)), resentTimeKeyOfRow(record)])
          state.writes.add(room, key, 0, offset);
      const succeeded = isRemembered ? succeededTagIn(record) : undefined;
      if (succeeded !== undefined)
        state.writes.add(
          room,
          resentVersionKeyOf(succeeded),
          record.value === null ? ERASED_VERSION : 0,
          offset,
        );
      const replaced = state.rows.put(room, record.toRow(), storedBytesOf(record));
      if (isRemembered && record.value === null && replaced === undefined)
        rememberDeletedEvent(state.writes, record);
      if (record.value !== null && replaced?.isTombstone)
        noteReuse(state.writes, record, replaced.offset);
      else if (replaced && record.group?.isAnew) noteReuse(state.writes, record, offset);
      if (state.files) applyFiles(state, record, replaced?.offset);
      addContent(state, record);
    }
  } catch (error) {
    store.fail(error);
    throw error;
  }
}

function applyEvent(state: RoomStore, event: LogRecord, isRemembered: boolean): void {
  state.eventQueue.add(event, isRemembered ? pageWriterOf(event) : null, storedBytesOf(event));
  if (isRemembered) rememberNotes(state.writes, event);
  if (event.headers.length > 0) addToOwner(state, event);
  if (state.files) applyFiles(state, event, undefined);
}

function applyFiles(state: RoomStore, record: LogRecord, replaces: number | undefined): void {
  const { writer = SERVER_WRITER, group } = record;
  const isFromPage = !writer.startsWith(SERVER_WRITER) && group?.source === undefined;
  state.files!.apply({ room: record.room, record, replaces, isOfPage: isFromPage });
}

/** A change counts only if it has had its effect. An edit of a removed event has none. */
function applyFilesOfChange(state: RoomStore, mark: LogRecord, eventOffset: number): void {
  const expected = mark.value === null ? undefined : mark.offset;
  if (state.events.valueAt(mark.room, eventOffset) === expected)
    applyFiles(state, mark, eventOffset);
}

const pageWriterOf = ({ writer }: LogRecord): string | null =>
  writer !== undefined && isOfPage(writer) ? writer : null;

type Writes = Pick<RoomStore['writes'], 'add' | 'find'>;

function rememberWrite(writes: Writes, record: LogRecord): void {
  const { room, offset, mark, sequence } = record;
  const writer = pageWriterOf(record);
  if (writer !== null) writes.add(room, writer, sequence, offset, mark === 'refused');
  rememberNotes(writes, record);
}

/** The store finds the records of bridges, of streams and of restores as it finds a writer's, under keys of their own. */
function rememberNotes(writes: Writes, record: LogRecord): void {
  const { room, offset, mark } = record;
  const source = record.group?.source;
  if (source !== undefined) writes.add(room, source.writer, source.sequence, offset);
  if (record.stream !== undefined) writes.add(room, STREAM_STATE_KEY, 0, offset);
  if (record.producer !== undefined)
    writes.add(room, producerKeyOf(record.author, record.producer.id), 0, offset);
  if (record.firstOffset !== undefined) rememberFirstPosition(writes, record, record.firstOffset);
  if (mark === 'refused' && record.writer && record.acceptedMs < record.timestampMs)
    writes.add(room, undoneWritesKeyOf(record.writer), record.sequence, offset);
  const awaited = mark === 'early' ? parseProof(record.proof ?? '') : undefined;
  if (awaited !== undefined)
    writes.add(room, earlyChangesKeyOf(awaited.writer), awaited.sequence, offset);
}

/** A page can claim any position. Only one that a server has signed, and so made the event's id, displaces another claim. */
function rememberFirstPosition(writes: Writes, event: LogRecord, firstOffset: number): void {
  const first = { offset: firstOffset, timestampMs: event.acceptedMs };
  const key = firstPositionKeyOf(first);
  const known = writes.find(event.room, key, 0);
  if (hasSignedPosition(event, first) || typeof known !== 'object')
    writes.add(event.room, key, 0, event.offset);
  else if (known.offset !== event.offset) writes.add(event.room, key, RIVAL_CLAIM, event.offset);
}

function rememberDeletedEvent(writes: RoomStore['writes'], { room, key, offset }: LogRecord): void {
  const name = deletedEventKeyOf(key!);
  if (name !== undefined) writes.add(room, name, 0, offset);
}

function applyMark(state: RoomStore, mark: LogRecord, hasRows: boolean): void {
  const trace = traceIn(mark);
  if (trace !== undefined) return applyTrace(state, trace, mark.offset);
  for (const event of eventNamesIn(mark))
    state.history.addVersions(state.rooms.getOrCreate(mark.room, mark.offset).key, event, [
      mark.offset,
    ]);
  const change = changeIn(mark);
  if (change === undefined) return addContent(state, mark);
  const bytes = change.type === 'edited' ? storedBytesOf(mark) : 0;
  state.events.change(mark, change, ownerOf(mark), bytes);
  if (state.files && !hasRows && change.type !== 'erased')
    applyFilesOfChange(state, mark, change.offset);
  if (change.type === 'erased' || hasContent(mark)) addToAuthors(state, mark, bytes);
}

/** It comes late, so it must not replace what a later record has noted. */
function applyTrace({ writes, events }: RoomStore, trace: LogRecord, markOffset: number): void {
  const add: typeof writes.add = (room, writer, sequence, offset) => {
    const known = writes.find(room, writer, sequence);
    if (typeof known !== 'object' || known.offset < offset)
      writes.add(room, writer, sequence, offset);
  };
  rememberWrite({ add, find: (...name) => writes.find(...name) }, trace);
  writes.add(trace.room, TRACES_KEY, trace.offset, markOffset);
  if (trace.mark === 'edited') events.addErasedEdit(trace);
}

/** Whether an erasure would take something from it. */
const hasContent = ({ value, group }: LogRecord): boolean =>
  value !== null || Boolean(group?.result);

function addContent(state: RoomStore, record: LogRecord): void {
  const { room, author, value, group } = record;
  if (!hasContent(record)) return;
  addToAuthors(state, record, 0);
  if (value === null) state.usage.addResult(room, author, record, resultBytesOf(group?.result));
}

/** An edit counts for its writer. */
function addToAuthors(state: RoomStore, record: LogRecord, bytes: number): void {
  const { room, offset, author } = record;
  if (author !== null) state.history.addToAuthor(author, room, offset, bytes);
  addToOwner(state, record);
}

/** An edit is also erased with the author of its event. */
function addToOwner({ history }: RoomStore, record: LogRecord): void {
  const { room, offset, author } = record;
  const owner = ownerOf(record);
  if (owner && owner !== author) history.addToAuthor(owner, room, offset, 0, true);
}
