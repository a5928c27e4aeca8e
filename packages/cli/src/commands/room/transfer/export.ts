/** `odradek room export` prints all rows and events of rooms. */
import {
  WholeRooms,
  carriedOf,
  type RoomOperator,
  type RoomSummary,
} from '@odradek/rooms/operator';
import { ACTOR_TOPICS } from '@odradek/rooms/records/actors';
import { EXIT_FAILURE, EXIT_OK, UsageError, type World } from '../../../host/world.ts';
import { plural, printMessage } from '../../../output/messages.ts';
import { Progress } from '../../../output/progress.ts';
import { checkRoom, withOperator, type AppOptions } from '../operator.ts';
import type { FilesOptions } from './attached-files.ts';
import { FilesExport } from './export-files.ts';
import { FIRST_LINE, LAST_LINE, lineOf } from './record-line.ts';

const ROOMS_PER_PAGE = 200;

export interface ExportOptions extends AppOptions, FilesOptions {
  readonly all?: boolean;
  readonly topic?: string;
}

export function exportRooms(
  world: World,
  names: readonly string[],
  options: ExportOptions,
): Promise<number> {
  if (names.length > 0 === (options.all ?? false))
    throw new UsageError('name the rooms to export, or pass --all');
  names.forEach(checkRoom);
  return withOperator(world, options, async (operator, cluster, app) => {
    const wanted = options.topic?.split('/')[0];
    const rooms = options.all ? allRooms(operator, wanted) : await named(operator, names, wanted);
    const reader = new WholeRooms(cluster, app);
    const progress = new Progress(world);
    const files = new FilesExport({ world, operator, appName: app }, options);
    const leftOut = new Set<string>();
    let [roomCount, count] = [0, 0];
    await world.stdout.write(FIRST_LINE);
    try {
      for await (const { room, topics } of rooms) {
        const before = count;
        for (const { topic } of topics.filter((it) => it.topic === (wanted ?? it.topic))) {
          if (topic.startsWith(ACTOR_TOPICS)) {
            leftOut.add(topic);
            continue;
          }
          for await (const { records, hasRows } of reader.read(room, options.topic ?? topic)) {
            const carried = records.map((it) =>
              carriedOf(room, it, hasRows ? undefined : it.offset),
            );
            await world.stdout.write(carried.map(lineOf).join(''));
            await files.add(carried);
            count += records.length;
            if (!world.stdout.isTerminal) progress.update(() => `exported ${count} records`);
          }
        }
        if (count > before) roomCount++;
      }
    } finally {
      await progress.end();
      await reader.close();
    }
    await world.stdout.write(LAST_LINE);
    if (leftOut.size > 0)
      await printMessage(
        world,
        `only a backup has durable actors: left out ${[...leftOut].join(', ')}`,
      );
    await printMessage(
      world,
      `exported ${plural(count, 'record')} of ${plural(roomCount, 'room')}`,
    );
    await files.report();
    return files.hasDamage ? EXIT_FAILURE : EXIT_OK;
  });
}

/** An empty export of a misspelt room could be taken for a copy. */
async function named(
  operator: RoomOperator,
  names: readonly string[],
  topic: string | undefined,
): Promise<RoomSummary[]> {
  const rooms: RoomSummary[] = [];
  for (const name of new Set(names)) {
    const room = await operator.describe(name);
    if (!room.topics.some((it) => it.topic === (topic ?? it.topic)))
      throw new Error(`${name} has no records${topic === undefined ? '' : ` in ${topic}`}`);
    rooms.push(room);
  }
  return rooms;
}

async function* allRooms(
  operator: RoomOperator,
  topic: string | undefined,
): AsyncGenerator<RoomSummary, void, undefined> {
  let after: string | undefined;
  do {
    const page = await operator.list({ topic, after, count: ROOMS_PER_PAGE });
    yield* page.rooms;
    after = page.next;
  } while (after !== undefined);
}
