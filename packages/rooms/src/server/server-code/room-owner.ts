/** What a `ServerRoom` asks of the server that has its room. Values are encoded and decoded by the caller. */
import { RoomError } from '../../client/errors.ts';
import type { Preloaded } from '../../preload/format.ts';
import { QUERY_ROWS_MAX } from '../../queries/selection.ts';
import { splitName } from '../../queries/tables.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import type { Admitted } from '../admission/app-writes.ts';
import { whyPublishedTwice } from '../admission/converted-twice.ts';
import { findEvent } from '../admission/event-lookup.ts';
import { checkClaim, rejectRivalClaims } from '../admission/unsigned-claims.ts';
import { atRoom, type Call, type InRoom } from '../peers/calls/api.ts';
import { ownTopic, type InTopic } from '../peers/calls/same-topic.ts';
import { beginInDatabases, type Remaining } from '../erasure/databases.ts';
import { deleteRoom, finishDeletion } from '../erasure/delete-room.ts';
import { eraseEvent, type Erased, type EventToErase } from '../erasure/erase-event.ts';
import type { EraseStores, Unreached } from '../erasure/stores.ts';
import {
  reasonToStop,
  type EventErasure,
  type RoomDeletion,
  type UnfinishedErasures,
} from '../erasure/unfinished.ts';
import { changeMark } from '../log/change-marks.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import type { Written } from '../log/writes/server-writer.ts';
import type { Accepted } from '../log/writes/write.ts';
import { readRoom, type RoomRead } from './owner-reads.ts';
import { ownerWrites, type RoomWrite } from './owner-writes.ts';
import { readAsUser, type UserRead } from './user-reads.ts';
import { preload, type PreloadRequest } from '../readers/preload.ts';
import type { Selected } from '../log/selection-read.ts';
import { newerRowsError, selectOnce, type SelectRequest } from '../readers/select-once.ts';
import { selectRelated, type RelatedRequest, type RelatedRows } from '../readers/select-related.ts';
import type { Services } from '../services.ts';

const QUERY_BYTES_MAX = 64 * 2 ** 20;

export type NamedEvent = InTopic & EventToErase;

export interface RoomOwner {
  readonly write: Call<RoomWrite, Written>;
  readonly get: Call<InTopic & { readonly key: string }, RoomRecord | undefined>;
  readonly read: Call<RoomRead, RoomRecord[]>;
  readonly readAs: Call<UserRead, RoomRecord[]>;
  readonly select: Call<
    InTopic & Pick<SelectRequest, 'selection' | 'user'>,
    { readonly rows: readonly RoomRecord[] } & Pick<Selected, 'count' | 'groups'>
  >;
  readonly selectRelated: Call<
    InTopic & Pick<RelatedRequest, 'selection' | 'branches' | 'user'>,
    RelatedRows<RoomRecord>
  >;
  readonly preload: Call<InTopic & Omit<PreloadRequest, 'from'>, Preloaded>;
  /** What edits or removes the event. Undefined if the room does not have it. */
  readonly markFor: Call<
    NamedEvent & { readonly content: Admitted },
    { readonly content: Accepted; readonly eventOffset: number } | undefined
  >;
  readonly erase: Call<NamedEvent, Erased>;
  readonly delete: Call<InRoom, { readonly isErased: boolean }>;
  /** Finishes a `delete` or an `erase` that was cut off. */
  readonly finish: Call<RoomDeletion | EventErasure, string | undefined>;
}

export function roomOwner(
  services: Services,
  eraseStores: EraseStores,
  unfinished: UnfinishedErasures,
): RoomOwner {
  const { app, logs } = services;
  const logOf = (request: InTopic): RoomLog => logs.of(ownTopic(app, request).name, request.room);
  const remove = atRoom(services, 'delete', ({ room }) => deleteRoom(services, unfinished, room));
  const erase = atRoom(services, 'erase event', (request: NamedEvent) =>
    eraseEvent(services, unfinished, logOf(request), request.room, request),
  );
  return {
    write: ownerWrites(services),
    get: atRoom(services, 'get', (request) => {
      const { partition } = logOf(request);
      return partition.whenSynced(() => partition.row(request.room, request.key));
    }),
    read: atRoom(services, 'read', (request) =>
      readRoom(services, request, async (records) => [...records]),
    ),
    readAs: atRoom(services, 'read as user', (request) => readAsUser(services, request)),
    select: atRoom(services, 'select', async (request) => {
      const table = ownTopic(app, request);
      const limits = { rowsMax: QUERY_ROWS_MAX, bytesMax: QUERY_BYTES_MAX };
      const selected = await selectOnce(services, { ...request, table, ...limits });
      if (selected.lacksNewerRows) throw newerRowsError({ room: request.room, table });
      const { rows, count, groups } = selected;
      return { rows, count, groups };
    }),
    selectRelated: atRoom(services, 'select related', async (request) => {
      const table = ownTopic(app, request);
      const { own, related, lacksNewerRows } = await selectRelated(services, {
        ...request,
        table,
        bytesMax: QUERY_BYTES_MAX,
      });
      if (lacksNewerRows) throw newerRowsError({ room: request.room, table });
      return { own, related };
    }),
    preload: atRoom(services, 'preload', (request) =>
      preload(services, { ...request, from: ownTopic(app, request) }),
    ),
    markFor: atRoom(services, 'mark', async (request) => {
      const { partition } = logOf(request);
      const event = await partition.whenSynced(async () => {
        await rejectRivalClaims(partition, request.room, request);
        return findEvent(partition, request.room, request);
      });
      const refusal =
        request.content.isConverted &&
        (await whyPublishedTwice(services, ownTopic(app, request), request.content, event));
      if (refusal) throw new RoomError(refusal, request.room);
      if (event) await checkClaim(services, request, event, request.content.value === null);
      return event && { content: changeMark(event, request.content), eventOffset: event.offset };
    }),
    async erase(request) {
      const result = await erase(request);
      if (!result.isFound) return result;
      const { room } = request;
      const unreached = await eraseStores({ room, isOfEvent: true });
      // An event of the log was not rejected, but it may still wait for another log.
      const { waiting } = await beginInDatabases(services, {
        room,
        topic: splitName(request.topic)[0],
      });
      return despite(unreached, waiting, result);
    },
    finish: atRoom(services, 'finish erasure', async (erasure) => {
      const { otherTopics } = services;
      if (erasure.type === 'room') {
        const topics = await otherTopics.followAll();
        return reasonToStop(finishDeletion(services, erasure, topics));
      }
      const { topic, room } = erasure;
      // An operator may have deleted the topic since.
      if (!(await otherTopics.read(topic))) return undefined;
      return reasonToStop(eraseEvent(services, undefined, logs.of(topic, room), room, erasure));
    }),
    async delete(request) {
      const { room } = request;
      const remaining = await (await beginInDatabases(services, { room })).erase();
      const result = await remove(request);
      return despite(await eraseStores({ room }), remaining, result);
    },
  };
}

function despite<Result>(
  unreached: Unreached,
  inDatabases: readonly Remaining[],
  result: Result,
): Result {
  const { copies } = unreached;
  const remaining = [...unreached.remaining, ...inDatabases];
  return {
    ...result,
    ...(copies.length > 0 && { isErased: false, copies }),
    ...(remaining.length > 0 && { isErased: false, remaining }),
  };
}
