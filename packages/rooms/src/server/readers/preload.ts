/** Reads what a page of a user would get first, for the app's server code to send along with the page. */
import type { User } from '../../app/rules.ts';
import { RoomError } from '../../client/errors.ts';
import { PRELOADED_VERSION, escaped, packed } from '../../preload/format.ts';
import type { Preloaded, PreloadedRecord } from '../../preload/format.ts';
import { eventsAt } from '../log/current-events.ts';
import { isOfPage, writerKeyOf, type LogRecord } from '../log/log-record.ts';
import { shownTo } from './actor-records.ts';
import { kindOfTopic } from '../admission/actor-version.ts';
import type { Services } from '../services.ts';
import { Asker } from '../users/asker.ts';
import { RuleFailed } from '../log/writes/write.ts';
import { RowSnapshot } from '../log/room-rows.ts';

/** A page stores these in one transaction. */
const ROWS_MAX = 5000;
const BYTES_MAX = 4 * 2 ** 20;

export interface PreloadRequest {
  readonly room: string;
  readonly topic: string;
  readonly user: User;
  readonly last: number;
}

export async function preload(services: Services, request: PreloadRequest): Promise<Preloaded> {
  const { room, topic, last } = request;
  const { partition } = services.logs.of(topic, room);
  await partition.sync();
  const found = await partition.ask<RowSnapshot | number[]>((store) =>
    partition.hasRows
      ? new RowSnapshot(partition, store, room, {})
      : store.events.offsets(room, { after: -1, before: partition.nextOffset }, last + 1, 'newest'),
  );
  try {
    // The rule comes second, so that nothing is included that was written after the user has lost the right.
    await checkRight(services, request);
    return await pack(services, request, found);
  } finally {
    if (found instanceof RowSnapshot) found.close();
  }
}

async function pack(
  services: Services,
  { room, topic, user, last }: PreloadRequest,
  found: RowSnapshot | number[],
): Promise<Preloaded> {
  const { partition } = services.logs.of(topic, room);
  const hasRows = found instanceof RowSnapshot;
  const hasOlder = !hasRows && found.length > last;

  const tooLarge = (limit: string): RoomError =>
    new RoomError({ errorName: 'TooLarge', reason: `at most ${limit} can be preloaded` }, room);
  if (hasRows && found.room.rows > ROWS_MAX) throw tooLarge(`${ROWS_MAX} rows of ${topic}`);
  const kind = kindOfTopic(services.app, topic);
  const show = kind && shownTo(services, kind, topic, user);
  const records: Preloaded['records'][number][] = [];
  const steps = hasRows
    ? found.steps()
    : eventsAt(partition, room, hasOlder ? found.slice(1) : found);
  let bytes = 0;
  for await (const step of steps) {
    for (const record of show ? step.map(show) : step) {
      bytes += record.sizeBytes;
      if (bytes > BYTES_MAX) throw tooLarge(`${BYTES_MAX} bytes of ${topic}`);
      records.push(packed(record, originOf(record, user)));
    }
  }
  const { changedAt, deletedAt } = await partition.ask(({ rooms }) => rooms.get(room));
  if (hasRows && deletedAt !== found.room.deletedAt) records.length = 0;
  return {
    version: PRELOADED_VERSION,
    kind: hasRows ? 'rows' : 'events',
    user: escaped(user.id),
    room: escaped(room),
    topic,
    last,
    hasOlder,
    atMs: services.clock.wallTimeMs(),
    ...(changedAt >= 0 && { hasChanges: true }),
    records,
  };
}

async function checkRight(services: Services, { room, user }: PreloadRequest): Promise<void> {
  let reason: string | undefined;
  try {
    reason = await new Asker(services, user.id).whyUnreadable({ user: () => user }, room);
  } catch (error) {
    if (!(error instanceof RuleFailed)) throw error;
    const failure = { errorName: 'RuleFailed', reason: 'the read rule has failed, or is too slow' };
    throw Object.assign(new RoomError(failure, room), { cause: error.cause });
  }
  if (reason !== undefined) throw new RoomError({ errorName: 'NotAllowed', reason }, room);
}

function originOf({ author, writer, sequence }: LogRecord, user: User): PreloadedRecord['origin'] {
  if (author !== user.id || writer === undefined || !isOfPage(writer)) return null;
  return [writer.slice(writerKeyOf(author, '').length), sequence];
}
