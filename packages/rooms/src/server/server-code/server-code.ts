/** Puts together what the app's server code can do with stored rooms. */
import { checkOptions } from '@odradek/ports/options';
import type { RecheckOptions, RoomServer } from '../api.ts';
import { CallTracer } from './call-errors.ts';
import { CallOrder } from './call-order.ts';
import { ownedFileEraser } from '../erasure/attachments.ts';
import { dropListed } from '../erasure/listed-files.ts';
import { dropPostponed, erasePostponed } from '../erasure/postponed-files.ts';
import { authorEraser } from '../erasure/erase-author.ts';
import { storeEraser } from '../erasure/stores.ts';
import { UnfinishedErasures, reasonToStop, type Finish } from '../erasure/unfinished.ts';
import type { Handlers } from '../handlers/handlers.ts';
import { LIST_OPTIONS } from './option-tables.ts';
import type { ListRooms } from '../readers/list-rooms.ts';
import { roomOwner } from './room-owner.ts';
import { nameOfTopic } from './room-calls.ts';
import { topicOf } from './room-arguments.ts';
import type { Services } from '../services.ts';
import { TracedRoom } from './traced-room.ts';

const LISTED_ROOMS_DEFAULT = 100;

interface Parts {
  readonly serving: Promise<void>;
  readonly listRooms: ListRooms;
  readonly recheck: (selection: RecheckOptions, isOfBridge: boolean) => Promise<void>;
  readonly handlers: Handlers;
}

export function serverCodeOf(
  services: Services,
  { serving: ready, listRooms, recheck, handlers }: Parts,
): Pick<RoomServer, 'room' | 'listRooms' | 'eraseAuthor' | 'recheck' | 'failures'> {
  const order = new CallOrder(ready, services.clock);
  const tracer = new CallTracer();
  const eraseStores = storeEraser(services, ready);
  const unfinished = new UnfinishedErasures(services);
  const eraseFiles = services.files && ownedFileEraser(services);
  const authors = authorEraser(services, eraseStores, unfinished, eraseFiles);
  const owner = roomOwner(services, eraseStores, unfinished);
  const roomParts = { services, owner, order, ready };
  const finish: Finish = (erasure, isStillWanted) => {
    if (erasure.type === 'author') return reasonToStop(authors.finish(erasure, isStillWanted));
    if (erasure.type === 'room' || erasure.type === 'event') return owner.finish(erasure);
    throw new Error('a later version has begun it');
  };
  // It rejects only if the server does not start, or when it closes.
  ready.then(() => unfinished.watch(finish)).catch(() => {});
  if (services.app.retiredFiles) ready.then(() => dropPostponed(services)).catch(() => {});
  if (services.app.retiredFiles) ready.then(() => dropListed(services)).catch(() => {});
  if (eraseFiles) erasePostponed(services, eraseFiles, ready).catch(() => {});
  return {
    room: (name) => new TracedRoom(tracer, name, roomParts),
    listRooms: (topic, options = {}) =>
      tracer.run({ method: 'listRooms', topic: nameOfTopic(topic) }, async () => {
        checkOptions('listRooms', options, LIST_OPTIONS, services.warnings);
        const { after, count = LISTED_ROOMS_DEFAULT } = options;
        const { name } = topicOf(services, topic);
        if (!services.app.topics.has(name))
          throw new RangeError(`${name} is a table: list the rooms of its topic`);
        services.holds.noteRead(name);
        await ready;
        return listRooms(name, after, count);
      }),
    eraseAuthor: (author, chosen = {}) =>
      tracer.run({ method: 'eraseAuthor' }, () =>
        services.storeWaits.warnIfLate(ready.then(() => authors.erase(author, chosen))),
      ),
    recheck: (selection = {}) =>
      tracer.run({ method: 'recheck', room: selection?.room }, () => recheck(selection, false)),
    failures(handler) {
      const failures = handlers.failuresOf(handler);
      return {
        list: () => tracer.run({ method: 'failures.list' }, () => failures.list()),
        retry: (id) => tracer.run({ method: 'failures.retry' }, () => failures.retry(id)),
        discard: (id) => tracer.run({ method: 'failures.discard' }, () => failures.discard(id)),
      };
    },
  };
}
