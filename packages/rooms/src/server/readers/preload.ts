/** Reads what a page of a user would get first, for the app's server code to send along with the page. */
import type { User } from '../../app/rules.ts';
import { RoomError } from '../../client/errors.ts';
import { PRELOADED_VERSION, escaped, packed } from '../../preload/format.ts';
import type { Preloaded, PreloadedRecord } from '../../preload/format.ts';
import { readCurrent } from '../log/current-events.ts';
import { isOfPage, writerKeyOf, type LogRecord } from '../log/log-record.ts';
import { shownTo } from './actor-records.ts';
import { kindOfTopic } from '../admission/actor-version.ts';
import type { Services } from '../services.ts';
import { Asker } from '../users/asker.ts';
import { RuleFailed } from '../log/writes/write.ts';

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
  const { room, topic, user, last } = request;
  const { partition } = services.logs.of(topic, room);
  const { hasRows } = partition;
  await partition.sync();
  const found = await partition.ask(async (index) =>
    hasRows
      ? Array.from((await index.rows(room, -1)).offsets)
      : index.events(room, { after: -1, before: partition.nextOffset }, last + 1, 'newest'),
  );
  // The rule comes second, so that nothing is included that was written after the user has lost the right.
  await checkRight(services, request);
  const hasOlder = !hasRows && found.length > last;
  const offsets = hasOlder ? found.slice(1) : found;
  const tooLarge = (limit: string): RoomError =>
    new RoomError({ errorName: 'TooLarge', reason: `at most ${limit} can be preloaded` }, room);
  if (offsets.length > ROWS_MAX) throw tooLarge(`${ROWS_MAX} rows of ${topic}`);
  const kind = kindOfTopic(services.app, topic);
  const show = kind && shownTo(services, kind, topic, user);
  const records: Preloaded['records'][number][] = [];
  for (let [at, bytes] = [0, 0]; at < offsets.length;) {
    const read = await readCurrent(partition, room, offsets.slice(at));
    at += read.count;
    for (const record of show ? read.records.map(show) : read.records) {
      bytes += record.sizeBytes;
      if (bytes > BYTES_MAX) throw tooLarge(`${BYTES_MAX} bytes of ${topic}`);
      records.push(packed(record, originOf(record, user)));
    }
  }
  const { changedAt } = await partition.ask((index) => index.lastChanges(room));
  return {
    version: PRELOADED_VERSION,
    kind: hasRows ? 'rows' : 'events',
    user: escaped(user.id),
    room: escaped(room),
    topic,
    last,
    hasOlder,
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
