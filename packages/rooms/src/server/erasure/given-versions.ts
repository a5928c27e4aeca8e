/**
 * Erases the copies of rows that are kept for handlers with `previous`. It must follow the marks in the rows' own topic: a
 * handler that stores a copy later sees these, and erases the copy itself.
 */
import {
  givenRoomOf,
  isGivenRoom,
  lostEntryOf,
  originOf,
  shelvesIn,
  topicOfShelf,
  type Origin,
} from '../log/given-versions.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import { NOBODY, erasureMarks } from './files.ts';
import { inSteps, visitAt } from './steps.ts';
import { endIn, type RoomDeletion } from './unfinished.ts';
import { visitUnlisted } from './unlisted.ts';

/** With `lose` an entry without content stays, by which the handler learns that there was a version. */
type Fate = 'lose' | 'drop';

/**
 * `room` is one of the state topic. Resolves with the number of records that it has marked. The caller requests the erasure
 * of the state topic, and then waits for its store.
 */
export async function eraseGiven(
  { logs, serverWriter }: Services,
  room: string,
  fate: Fate,
  isAffected: (origin: Origin, author: string | null) => boolean,
): Promise<number> {
  const { partition } = logs.state;
  const offsets = new Set<number>();
  await partition.whenSynced(() =>
    partition.ask((store) => store.versions(room, 'all', (offset) => offsets.add(offset))),
  );
  const ends = new Map<string, number>();
  let count = 0;
  await visitAt(partition, offsets, (entry) => {
    if (entry.room !== room || entry.value === null) return;
    const origin = originOf(entry);
    if ((origin.isLost && fate === 'lose') || !isAffected(origin, entry.author)) return;
    ends.set(entry.key!, entry.offset + 1);
    count++;
  });
  if (count === 0) return 0;
  await inSteps([...ends], ([key, end]) =>
    serverWriter.submit(logs.state, 0, {
      ...{ room, key, author: null, needsPrevious: true },
      decide(entry) {
        if (entry === undefined || entry.offset >= end) return { offset: -1 };
        return fate === 'lose' ? lostEntryOf(originOf(entry)) : { value: null, headers: [] };
      },
    }),
  );
  for (const mark of erasureMarks(0, ends))
    await serverWriter.append(logs.state, { room, key: null, author: NOBODY }, mark);
  return count;
}

/** Of a room that has been deleted in these topics. What was written since stays. */
export async function eraseGivenOfRoom(
  services: Services,
  topics: readonly string[],
  room: string,
  ends: RoomDeletion['ends'] = [],
): Promise<number> {
  const { logs } = services;
  const state = logs.state.partition;
  let count = 0;
  for (const shelf of await state.whenSynced(() => shelvesIn(state))) {
    if (!topics.includes(topicOfShelf(shelf))) continue;
    const { partition } = logs.of(topicOfShelf(shelf), room);
    const { deletedAt } = await partition.whenSynced(() =>
      partition.ask(({ rooms }) => rooms.get(room)),
    );
    count += await eraseGiven(
      services,
      givenRoomOf(shelf, room),
      'drop',
      ({ topicId, offset }) =>
        topicId !== partition.topicId || offset < Math.max(deletedAt, endIn(ends, partition)),
    );
  }
  return count;
}

/** By room and stored key, the offset below which the versions of a row go, whoever has written them. */
export type ErasedRows = ReadonlyMap<string, ReadonlyMap<string, number>>;

/** `topics` has those in which the author is erased. */
export async function eraseGivenOfAuthor(
  services: Services,
  author: string,
  topics: ReadonlyMap<string, ErasedRows>,
  isNewer: (topic: string, room: string, offset: number) => boolean,
): Promise<number> {
  const state = services.logs.state.partition;
  const all = await state.whenSynced(() => shelvesIn(state));
  const shelves = all.filter((shelf) => topics.has(topicOfShelf(shelf)));
  if (shelves.length === 0) return 0;

  // The rows' own topic may have lost the author's versions to compaction.
  const authored = new Set<string>();
  const note = (entry: LogRecord): void => {
    if (entry.author === author && isGivenRoom(entry.room)) authored.add(entry.room);
  };
  const offsets = new Set<number>();
  await state.ask(({ history }) => history.ofAuthor(author, ([offset]) => offsets.add(offset)));
  await visitAt(state, offsets, note);
  await visitUnlisted(state, state.nextOffset, note);

  let count = 0;
  for (const shelf of shelves) {
    const rows = topics.get(topicOfShelf(shelf))!;
    const prefix = givenRoomOf(shelf, '');
    const own = [...authored].filter((name) => name.startsWith(prefix));
    for (const room of new Set([...rows.keys(), ...own.map((name) => name.slice(prefix.length))]))
      count += await eraseGiven(
        services,
        prefix + room,
        'lose',
        ({ key, offset }, writer) =>
          (writer === author && !isNewer(topicOfShelf(shelf), room, offset)) ||
          offset < (rows.get(room)?.get(key) ?? 0),
      );
  }
  return count;
}
