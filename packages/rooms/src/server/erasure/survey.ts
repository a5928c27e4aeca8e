/** Finds what an author has written in a partition. The store tells where, and the log what is still there. */
import { Admin } from '@odradek/client';
import type { App } from '../../app/rules.ts';
import { joinName, tableOfKey } from '../../queries/tables.ts';
import { changeIn, erasedBefore, erasedRows, ownerOf, rewriteIn } from '../log/change-marks.ts';
import { purgeMark } from '../log/erased-events.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { VersionName } from '../log/lost-versions.ts';
import { readOnward } from '../log/read-onward.ts';
import { authorTagOf } from '../log/secret-hashes.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import type { Accepted } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { AuthoredRow } from './api.ts';
import { visitAt } from './steps.ts';
import { visitUnlisted } from './unlisted.ts';

const LAG_KEY = 'min.compaction.lag.ms';
/** How far a call's records are looked for in front of a gap. */
const CALL_GAP_MAX = 64;

/** A row since it was last created. */
export interface RowHistory {
  /** Of its latest version. */
  offset: number;
  author: string | null;
  /** The offset of each author's last version. Those who were erased since are left out. */
  readonly authors: Map<string | null, number>;
  /** Whether others have written it after the erased author, so that their versions may have that author's text. */
  isCopied: boolean;
  doubt: AuthoredRow['doubt'];
}

export interface RoomSurvey {
  /** Of all rows that the author has ever written. */
  readonly keys: Set<string>;
  /** Those that exist. */
  readonly rows: Map<string, RowHistory>;
  /** By key: the offset below which everybody's versions of a row go. */
  readonly purged: Map<string, number>;
}

export interface Survey {
  readonly log: RoomLog;
  readonly author: string;
  /** It covers the records below. */
  readonly end: number;
  readonly rooms: Map<string, RoomSurvey>;
  records: number;
  /** Of the author's last record with a value, or -1. */
  lastOffset: number;
  /** Whether a record without a value has a result. */
  hasResults: boolean;
  /** Of the author's first value behind `upTo`. From there on the author's records stay. */
  newerAt: number | undefined;
  /** The offsets of the events and edits that no mark of the author can take. */
  readonly singles: Set<number>;
  /** The edits by others of the author's events, which go with these. Each leaves a trace, or its page would take it for lost. */
  readonly traces: { readonly room: string; readonly mark: Accepted }[];
  /** The events of others whose present text is an edit by the author. To undo it could bring back what a moderator has cut. */
  readonly edited: { readonly room: string; readonly offset: number }[];
}

const hasResult = ({ group }: LogRecord): boolean => Boolean(group?.result?.trim());

/**
 * @param upTo - the `lastOffset` of the interrupted erasure that is being finished
 * @param heirs - a result of `heirsOf`
 */
export async function surveyOf(
  { app, logs }: Services,
  log: RoomLog,
  author: string,
  upTo: number = Infinity,
  heirs: readonly VersionName[] = [],
): Promise<Survey> {
  const { partition } = log;
  await partition.sync();
  const rooms = new Map<string, RoomSurvey>();
  const survey: Survey = {
    log,
    author,
    end: partition.nextOffset,
    rooms,
    records: 0,
    lastOffset: -1,
    hasResults: false,
    newerAt: undefined,
    singles: new Set(),
    traces: [],
    edited: [],
  };
  const offsets = new Set<number>();
  await partition.ask(({ history }) =>
    history.ofAuthor(author, ([offset]) => offset < survey.end && offsets.add(offset)),
  );
  await visitUnlisted(partition, survey.end, (record) => {
    if (ownerOf(record) !== author || record.room === '') return;
    // No server would see a write to a room in another partition than its own.
    if (logs.isInPartition(record.room, partition.client)) offsets.add(record.offset);
  });
  const older: number[] = [];
  await visitAt(partition, offsets, (record) => {
    const { room, key, value, mark } = record;
    if (ownerOf(record) !== author)
      return record.author === author ? addEdit(survey, record) : undefined;
    if (value !== null && record.offset > upTo) survey.newerAt ??= record.offset;
    if (survey.newerAt !== undefined) return;
    if (value !== null && upTo < Infinity) older.push(record.offset);
    if (value !== null) survey.lastOffset = Math.max(survey.lastOffset, record.offset);
    if (value !== null) survey.records++;
    else if (hasResult(record)) survey.hasResults = true;
    // A replica may have passed over an earlier mark that it did not know yet.
    else if (mark !== 'erased') return;
    if (value !== null && record.author !== author && record.writer !== undefined)
      survey.traces.push({ room, mark: purgeMark(record) });
    if (!rooms.has(room)) rooms.set(room, { keys: new Set(), rows: new Map(), purged: new Map() });
    const { keys, purged } = rooms.get(room)!;
    if (partition.hasRows && key && value !== null) keys.add(key);
    if (mark === 'erased') for (const row of erasedRows(record)) purged.set(...row);
  });
  const heirNames = new Set<string>();
  for (const { room, key, acceptedMs, tag } of heirs) {
    if (!logs.isInPartition(room, partition.client)) continue;
    if (!rooms.has(room)) rooms.set(room, { keys: new Set(), rows: new Map(), purged: new Map() });
    rooms.get(room)!.keys.add(key);
    heirNames.add(JSON.stringify([room, key, acceptedMs, tag]));
  }
  const isHeir = ({ room, key, acceptedMs, author: writer }: LogRecord): boolean =>
    heirNames.size > 0 &&
    heirNames.has(JSON.stringify([room, key, acceptedMs, authorTagOf(logs, writer)]));
  if ([...rooms.values()].some(({ keys }) => keys.size > 0))
    await addHistories(app, survey, isHeir);
  const { newerAt } = survey;
  if (newerAt === undefined) return survey;
  if (!partition.hasRows) for (const offset of older) survey.singles.add(offset);
  for (const { rows } of rooms.values())
    for (const [key, { authors }] of rows) if (authors.get(author)! >= newerAt) rows.delete(key);
  return survey;
}

/** Takes a record that the author has written, and that belongs to somebody else. */
async function addEdit(survey: Survey, record: LogRecord): Promise<void> {
  const change = changeIn(record);
  const { room, offset, mark, value } = record;
  const { partition } = survey.log;
  if (change?.type === 'edited') {
    const shownAt = await partition.ask(({ events }) => events.valueAt(room, change.offset));
    if (shownAt === offset) return void survey.edited.push({ room, offset: change.offset });
  } else if (mark !== 'early' || value === null) return;
  // An edit that still waits for its event (early-changes.ts) goes, too. It would be refused if its page sent it only now.
  survey.singles.add(offset);
  survey.records++;
}

async function addHistories(
  app: App,
  { log: { partition }, author, end, rooms }: Survey,
  isHeir: (version: LogRecord) => boolean,
): Promise<void> {
  const { topic, cluster } = partition.client;
  const lagMs = await compactionLagMs(partition);
  const compactedUntilMs = cluster.host.clock.wallTimeMs() - lagMs;
  const offsets = await historyOffsets(partition, rooms, end);
  const withNeighbours = new Set([...offsets].flatMap((offset) => [offset - 1, offset]));
  // Compaction removes a version only for a later one that is older than the lag.
  const oldSince = new Map<RowHistory, number>();
  let last: LogRecord | undefined;
  await visitAt(partition, withNeighbours, async (record) => {
    const before = last;
    last = record;
    const room = rooms.get(record.room);
    if (room === undefined || !offsets.has(record.offset)) return;
    if (record.mark !== undefined) return applyMark(room, record);
    if (!room.keys.has(record.key!)) return;
    if (record.value === null) return applyTombstone(room, record, author);
    const isOld = !room.rows.has(record.key!) && record.timestampMs <= compactedUntilMs;
    const row = applyVersion(room, record, author);
    if (record.author !== author && isHeir(record)) {
      row.authors.set(author, record.offset);
      row.isCopied = true;
    }
    if (isOld) oldSince.set(row, record.offset);
    if (row.doubt === undefined && (await isOfCall(partition, record, before)))
      row.doubt = 'mutated';
  });
  // Of another version's topic only the settings are known. Those with sets are created without a lag.
  const hasSets = app.topics.has(topic) ? app.topics.get(topic)!.hasSets : lagMs === 0;
  const hasGapBefore = gapFinder(partition);
  for (const [room, { rows }] of rooms) {
    // Earlier versions have stored a call with one row and no result like a plain write.
    const hasOnlyCalls = (key: string): boolean | undefined =>
      app.mutatedTopics?.has(topic) &&
      !app.rulesOf(room)?.write.has(joinName(topic, tableOfKey(key)));
    for (const [key, row] of rows)
      if (!row.authors.has(author)) rows.delete(key);
      else if (hasSets && tableOfKey(key) === '') row.doubt = 'sets';
      else if (row.authors.size > 1) row.doubt = 'shared';
      else if (hasOnlyCalls(key)) row.doubt = 'mutated';
      else if (row.doubt === undefined && (await hasGapBefore(oldSince.get(row) ?? 0)))
        row.doubt = 'compacted';
  }
}

/** Of everybody's versions of the author's rows, and of the erasures in their rooms, since each room was last deleted. */
async function historyOffsets(
  partition: FollowedPartition,
  rooms: Survey['rooms'],
  end: number,
): Promise<ReadonlySet<number>> {
  const offsets = new Set<number>();
  const add = (offset: number): unknown => offset < end && offsets.add(offset);
  const deletedAt = new Map<string, number>();
  for (const [room, { keys }] of rooms) {
    if (keys.size === 0) continue;
    await partition.ask((store) => {
      deletedAt.set(room, store.rooms.get(room).deletedAt);
      for (const offset of store.events.changes(room, { after: -1, before: end }, Infinity))
        add(offset);
      return store.versions(room, keys, add);
    });
  }
  await visitUnlisted(partition, end, ({ room, key, offset }) => {
    if (rooms.get(room)?.keys.has(key!) && offset > deletedAt.get(room)!) add(offset);
  });
  return offsets;
}

/** The last record of a call may be known only by the one in front. `visited` is that one, unless there is a gap. */
async function isOfCall(
  partition: FollowedPartition,
  { offset, group }: LogRecord,
  visited: LogRecord | undefined,
): Promise<boolean> {
  if (group !== undefined) return true;
  let before = visited?.offset === offset - 1 ? visited : undefined;
  if (before === undefined) {
    const earlier = new Set(Array.from({ length: CALL_GAP_MAX }, (_, at) => offset - 2 - at));
    await visitAt(partition, earlier, (record) => void (before = record));
  }
  // Anybody's record can follow the last one of a bridge's write.
  return before?.group?.hasMore === true && before.group.source === undefined;
}

/** The store does not hear of compaction. So this reads the log, at most once and only up to its first gap. */
function gapFinder(partition: FollowedPartition): (offset: number) => Promise<boolean> {
  let [wholeTo, isAtGap] = [0, partition.logStart > 0];
  return async (offset) => {
    while (!isAtGap && wholeTo < offset) {
      const { records, next } = await readOnward(partition, wholeTo);
      for (const record of records) if (record.offset === wholeTo) wholeTo++;
      isAtGap = wholeTo < next;
    }
    return wholeTo < offset;
  };
}

function applyMark({ rows }: RoomSurvey, mark: LogRecord): void {
  if (mark.mark !== 'erased') return;
  const before = erasedBefore(mark);
  for (const { authors } of rows.values())
    if ((authors.get(mark.author) ?? Infinity) < before) authors.delete(mark.author);
}

function applyTombstone({ rows, purged }: RoomSurvey, record: LogRecord, author: string): void {
  const row = rows.get(record.key!);
  rows.delete(record.key!);
  // The call that deletes a row often returns it.
  if (row?.authors.has(author) && (row.isCopied || hasResult(record)))
    purged.set(record.key!, record.offset + 1);
}

export function applyVersion(
  { rows, purged }: RoomSurvey,
  record: LogRecord,
  erased: string,
): RowHistory {
  const { offset, author } = record;
  const key = record.key!;
  const row: RowHistory = rows.get(key) ?? {
    offset,
    author,
    authors: new Map(),
    isCopied: false,
    doubt: undefined,
  };
  rows.set(key, Object.assign(row, { offset, author }));
  const rewrite = rewriteIn(record);
  // An interrupted erasure has dealt with the row. A function that takes back a vote must not do so twice.
  if (rewrite !== undefined && rewrite.offset === row.authors.get(erased)) {
    row.authors.delete(erased);
    if (rewrite.action === 'replace' && row.isCopied) purged.set(key, offset);
  }
  // It also stands for a deletion, which must not leave the log without the versions in front of it (log/row-lineage.ts).
  if (author === erased && record.group?.isAnew) purged.set(key, offset);
  row.isCopied ||= author !== erased && row.authors.has(erased);
  row.authors.set(author, offset);
  return row;
}

/**
 * Whether compaction may have removed the only link between a row and an earlier author. It removes a version only for a later one
 * that is older than the lag.
 */
export async function mayHaveLostVersions(partition: FollowedPartition): Promise<boolean> {
  const { hasRows, logStart, nextOffset, client } = partition;
  for (let from = logStart; hasRows && from < nextOffset;) {
    const { records, next } = await readOnward(partition, from);
    const [first] = records;
    if (first !== undefined)
      return (
        first.timestampMs + (await compactionLagMs(partition)) <=
        client.cluster.host.clock.wallTimeMs()
      );
    from = next;
  }
  return false;
}

async function compactionLagMs({ client }: FollowedPartition): Promise<number> {
  const entries = await new Admin(client.cluster).describeConfig({ topic: client.topic }, [
    LAG_KEY,
  ]);
  return Number(entries.find(({ name }) => name === LAG_KEY)?.value) || 0;
}
