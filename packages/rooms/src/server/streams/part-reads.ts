/** Reads one room's part of a stream. What a fork has inherited may be on another server. */
import type { RoomRecord } from '../../records/room-record.ts';
import { atHolder, type Call } from '../peers/calls/api.ts';
import type { InTopic } from '../peers/calls/same-topic.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import { StreamError } from './api.ts';
import type { StreamPosition } from './position.ts';
import type { Part } from './stream-state.ts';

export type PartRecord = RoomRecord & Pick<LogRecord, 'writer'>;

export interface PartReads {
  /** Changes whenever an event leaves the room. */
  readonly revision: Call<InTopic, string>;
  readonly has: Call<InTopic & Part & StreamPosition, boolean>;
  readonly offsets: Call<
    InTopic & Part & { readonly after: number; readonly count: number },
    { readonly offsets: readonly number[]; readonly logStart: number }
  >;
  /** As `FollowedPartition.read`. */
  readonly read: Call<
    InTopic & { readonly offsets: readonly number[] },
    { readonly records: readonly PartRecord[]; readonly count: number }
  >;
}

export function partReads(services: Services): PartReads {
  const { logs } = services;
  return {
    revision: atHolder(services, 'revision of part', ({ topic, room }) => {
      const { partition } = logs.of(topic, room);
      return partition.ask(({ rooms }) => {
        const { deletedAt, changedAt } = rooms.get(room);
        return `${partition.logStart} ${deletedAt} ${changedAt}`;
      });
    }),
    has: atHolder(services, 'position in part', async ({ topic, room, until, offset, stamp }) => {
      const { partition } = logs.of(topic, room);
      if (offset >= partition.nextOffset && !(await partition.reach(offset))) return false;
      if (offset > until) return false;
      if (await partition.ask((store) => store.events.has(room, offset, stamp))) return true;
      // The position of a stream that was created empty is a mark.
      const [record] = (await partition.read(room, [offset])).records;
      return record !== undefined && record.timestampMs >>> 0 === stamp;
    }),
    offsets: atHolder(services, 'offsets of part', async (request) => {
      const { topic, room, until, deletedAt, after, count } = request;
      const { partition } = logs.of(topic, room);
      if (until >= partition.nextOffset) await partition.sync();
      return partition.ask(async ({ events, rooms }) => {
        const offsets = await events.offsets(room, { after, before: until + 1 }, count, 'oldest');
        if (rooms.get(room).deletedAt > deletedAt)
          throw new StreamError('Gone', 'the stream, or the source of this fork, was deleted');
        return { offsets, logStart: partition.logStart };
      });
    }),
    read: atHolder(services, 'read part', async ({ topic, room, offsets }) => {
      const { partition } = logs.of(topic, room);
      if (offsets.at(-1)! >= partition.nextOffset) await partition.sync();
      return partition.read(room, offsets);
    }),
  };
}
