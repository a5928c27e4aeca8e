/** Reads what a page of a user would get first, for the app's server code to send along with the page. */
import { utf8Encode } from '@odradek/protocol/core';
import type { AnyTopic, User } from '../../app/rules.ts';
import { RoomError } from '../../client/errors.ts';
import { PRELOADED_VERSION, escaped, packed } from '../../preload/format.ts';
import type { Preloaded, PreloadedRecord } from '../../preload/format.ts';
import type { QueryOptions } from '../../queries/api.ts';
import {
  chainOf,
  selectionOfChain,
  type Branch,
  type Root,
  type Sieve,
} from '../../queries/relations/steps.ts';
import { PAGE_LIMIT, selectionOf, wholeTable } from '../../queries/selection.ts';
import { joinName, splitName } from '../../queries/tables.ts';
import { nameOf, readBy } from '../../queries/virtual-topic.ts';
import type { Position } from '../../records/room-record.ts';
import { hasNoRowBehind } from '../../store/state/rooms.ts';
import { eventsAt } from '../log/current-events.ts';
import { isOfPage, writerKeyOf, type LogRecord } from '../log/log-record.ts';
import { shownTo } from './actor-records.ts';
import { kindOfTopic } from '../admission/actor-version.ts';
import type { Services } from '../services.ts';
import { storedKeyAt } from '../log/parked-edge.ts';
import {
  blankRecord,
  sievedSummaryUpTo,
  summaryRecord,
  summaryUpTo,
} from './queries/made-records.ts';
import { queryIn } from './queries/query-names.ts';
import { stampOf, stamped } from './queries/user-stamp.ts';
import { checkRight, selectOnce, type SelectRequest } from './select-once.ts';
import { selectRelated } from './select-related.ts';

/** A page stores these in one transaction. */
const ROWS_MAX = 5000;
const BYTES_MAX = 4 * 2 ** 20;

export interface PreloadRequest {
  readonly room: string;
  /** A topic or a table. */
  readonly from: AnyTopic;
  readonly user: User;
  readonly last: number;
  readonly query: QueryOptions | undefined;
  /** The relations of the query. */
  readonly branches?: readonly Branch[] | undefined;
  /** With it, `query` selects the candidates. */
  readonly sieve?: Sieve | undefined;
}

type Content = Pick<
  Preloaded,
  'kind' | 'topic' | 'hasOlder' | 'hasGaps' | 'hasChanges' | 'changedAt' | 'records' | 'related'
>;

export async function preload(services: Services, request: PreloadRequest): Promise<Preloaded> {
  const { room, from, user, last } = request;
  const { partition } = services.logs.of(splitName(from.name)[0], room);
  // The records have all that was written before this time, however long the reading takes.
  const atMs = services.clock.wallTimeMs();
  if (!partition.hasCaughtUp) await partition.sync();
  // The records have all that this counts. As in a position under a view, it tells only the second.
  const highMs = Math.floor((partition.highMs ?? 0) / 1000) * 1000;
  const content = await partition.despiteDamage(() => contentOf(services, request));
  // Without a record, only this tells a page that its local copy is from before the room's deletion.
  const isEmpty = (content.records.at(-1)?.[0] ?? -1) < 0;
  const deletedAt = isEmpty ? await partition.ask(({ rooms }) => rooms.get(room).deletedAt) : -1;
  return {
    version: PRELOADED_VERSION,
    user: escaped(user.id),
    room: escaped(room),
    last,
    ...content,
    ...(deletedAt > (content.changedAt ?? -1) && { changedAt: deletedAt }),
    atMs,
    highMs,
    boundMs: services.logs.highTime.boundMs(),
  };
}

async function contentOf(services: Services, request: PreloadRequest): Promise<Content> {
  const { room, from, query, sieve } = request;
  const [topic, table] = splitName(from.name);
  if (query !== undefined)
    return packSelection(services, request, {
      ...selectionOf(from, query, PAGE_LIMIT),
      ...(sieve && { sieve }),
    });
  return services.logs.of(topic, room).partition.hasRows
    ? packSelection(services, request, wholeTable(table))
    : packEvents(services, request);
}

/** The records are those that a page gets if it follows the selection. */
async function packSelection(
  services: Services,
  { room, from: table, user, branches }: PreloadRequest,
  selection: Root,
): Promise<Content> {
  const [topic] = splitName(table.name);
  const name = nameOf(topic, selection.sieve ? selectionOfChain([selection]) : selection);
  const query = name === topic ? queryIn(services, { room, topic }) : undefined;
  const isPlain = query !== undefined && 'isPlain' in query && query.isPlain;
  let hasGaps = false;
  const onNewerRow = (): void => void (hasGaps = true);
  const request = {
    room,
    table,
    selection,
    user,
    rowsMax: ROWS_MAX,
    bytesMax: BYTES_MAX,
    onNewerRow,
  };
  const {
    rows: records,
    last,
    position,
    related,
  } = branches
    ? await selectWithRelations(services, request, branches)
    : { ...(await (isPlain ? selectPlain : selectOnce)(services, request)), related: undefined };
  records.sort((one, other) => one.offset - other.offset);
  const summary = selection.sieve
    ? sievedSummaryUpTo(last, selection.isDescending)
    : summaryUpTo(
        last === undefined
          ? undefined
          : { key: storedKeyAt(selection.table, last), indexKey: last },
        selection.isDescending,
      );
  if (selection.limit < Infinity) records.push(summaryRecord(summary));
  const views = services.app.rulesOf(room)?.view;
  const isViewed = readBy([selection]).some((it) => views?.has(joinName(topic, it.table)));
  if ((isViewed || name !== topic) && position.offset >= 0) {
    const blank = blankRecord(isViewed ? stamped(position, stampOf(services, user)) : position);
    // A page that does not know views would show it as a row, but skips one that is no JSON.
    records.push(name === topic ? Object.assign(blank, { value: utf8Encode('-') }) : blank);
  }
  const isLater = isPlain && (await mayHaveDeleted(services, topic, room, records));
  return {
    kind: 'rows',
    ...(isLater && { changedAt: position.offset }),
    // The name has the values of the query, which can come from a visitor.
    topic: escaped(name),
    hasOlder: false,
    ...(hasGaps ? { hasGaps } : {}),
    records: records.map((record) => packed(record, originOf(record, user))),
    ...(related && { related }),
  };
}

/** Whether a row may have been deleted since the last of these was written. The answer tells nothing about the rows of tables. */
function mayHaveDeleted(
  { logs }: Services,
  topic: string,
  room: string,
  records: readonly LogRecord[],
): Promise<boolean> {
  const lastOffset = records.at(-1)?.offset ?? -1;
  return logs.of(topic, room).partition.ask(({ rooms, rows }) => {
    const entry = rooms.get(room);
    return (
      !hasNoRowBehind(entry, lastOffset) || entry.changedAt > lastOffset || rows.hasTableRows(room)
    );
  });
}

async function selectWithRelations(
  services: Services,
  request: SelectRequest & { readonly user: User },
  branches: readonly Branch[],
): Promise<
  Pick<Preloaded, 'related'> & { rows: LogRecord[]; last: string | undefined; position: Position }
> {
  const { table, selection, user } = request;
  const { own, related, position } = await selectRelated(services, { ...request, branches });
  const parts = related.map((groups, at) => {
    const name = nameOf(
      splitName(table.name)[0],
      selectionOfChain(chainOf(selection, branches, at)),
    );
    const summary = summaryRecord({ links: groups.map((it) => it.summary) });
    const records = [...groups.flatMap(({ rows }) => rows), summary];
    return { topic: escaped(name), records: records.map((it) => packed(it, originOf(it, user))) };
  });
  return {
    rows: [...own.rows],
    last: own.summary[1] as string | undefined,
    position,
    related: parts,
  };
}

/** As in a page's first load, the user's rate does not pay for these rows, and they include the one with the empty key. */
async function selectPlain(
  services: Services,
  request: SelectRequest & { readonly user: User },
): ReturnType<typeof selectOnce> {
  const { room, table, user } = request;
  await checkRight(services, user, room);
  const answer = await selectOnce(services, { ...request, user: undefined });
  const keyless = await services.logs.of(table.name, room).partition.row(room, '');
  // Once more, so that nothing is included that was written after the user has lost the right.
  await checkRight(services, user, room);
  const rows = keyless ? [...answer.rows, keyless] : answer.rows;
  const kind = kindOfTopic(services.app, table.name);
  return { ...answer, rows: kind ? rows.map(shownTo(services, kind, table.name, user)) : rows };
}

async function packEvents(
  services: Services,
  { room, from, user, last }: PreloadRequest,
): Promise<Content> {
  const topic = from.name;
  const { partition } = services.logs.of(topic, room);
  await partition.sync();
  const offsets = await partition.ask(({ events }) =>
    events.offsets(room, { after: -1, before: partition.nextOffset }, last + 1, 'newest'),
  );
  // The rule comes second, so that nothing is included that was written after the user has lost the right.
  await checkRight(services, user, room);
  const hasOlder = offsets.length > last;
  const kind = kindOfTopic(services.app, topic);
  const show = kind && shownTo(services, kind, topic, user);
  const records: Preloaded['records'][number][] = [];
  let bytes = 0;
  for await (const step of eventsAt(partition, room, hasOlder ? offsets.slice(1) : offsets)) {
    for (const record of show ? step.map(show) : step) {
      bytes += record.sizeBytes;
      if (bytes > BYTES_MAX) {
        const reason = `at most ${BYTES_MAX} bytes of ${topic} can be preloaded`;
        throw new RoomError({ errorName: 'TooLarge', reason }, room);
      }
      records.push(packed(record, originOf(record, user)));
    }
  }
  const { changedAt } = await partition.ask(({ rooms }) => rooms.get(room));
  const changes = changedAt >= 0 && { hasChanges: true, changedAt };
  return { kind: 'events', topic, hasOlder, ...changes, records };
}

function originOf({ author, writer, sequence }: LogRecord, user: User): PreloadedRecord['origin'] {
  if (author !== user.id || writer === undefined || !isOfPage(writer)) return null;
  return [writer.slice(writerKeyOf(author, '').length), sequence];
}
