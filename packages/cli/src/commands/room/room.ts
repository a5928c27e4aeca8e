/** Implements the subcommands `list`, `describe`, `delete` and `recheck` of `odradek room`. */
import type { RoomSummary } from '@odradek/rooms/operator';
import { EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';
import { confirmByName, plural, printMessage } from '../../output/messages.ts';
import { writeJson, writeRows, writeTable } from '../../output/table.ts';
import { checkRoom, formatTime, withOperator, type AppOptions } from './operator.ts';

const LIMIT_ON_TERMINAL = 100;
/** This many rooms are printed together, so the columns of a longer list can shift. */
const ROOMS_PER_PAGE = 1000;

export interface ListOptions extends AppOptions {
  readonly topic?: string;
  readonly online?: boolean;
  readonly limit?: number;
}

export interface RemoveOptions extends AppOptions {
  readonly yes?: boolean;
}

export interface RecheckOptions extends AppOptions {
  readonly userId?: string;
  readonly room?: string;
}

const recordsOf = ({ topics }: RoomSummary): number =>
  topics.reduce((sum, { count }) => sum + count, 0);

const lastOf = ({ topics }: RoomSummary): number =>
  Math.max(-1, ...topics.map(({ lastTimestampMs }) => lastTimestampMs));

export const list = (world: World, options: ListOptions): Promise<number> =>
  withOperator(world, options, async (operator) => {
    const { topic, online: isOnline, json } = options;
    const { limit = world.stdout.isTerminal ? LIMIT_ON_TERMINAL : Infinity } = options;
    let listed = 0;
    let after: string | undefined;
    do {
      // One more than the limit tells whether the list is complete.
      const count = Math.min(ROOMS_PER_PAGE, limit + 1 - listed);
      const page = await operator.list({ topic, isOnline, after, count });
      const rooms = page.rooms.slice(0, limit - listed);
      if (json) await writeJson(world, rooms);
      else if (rooms.length > 0) await writeRooms(world, rooms, listed === 0);
      listed += page.rooms.length;
      after = page.next;
    } while (after !== undefined && listed <= limit);
    if (listed > limit) await printMessage(world, 'there are more rooms; --limit shows more');
    else if (listed === 0 && !json)
      await printMessage(world, isOnline ? 'no room has members online' : 'no room has records');
    return EXIT_OK;
  });

const writeRooms = (
  world: World,
  rooms: readonly RoomSummary[],
  hasHeadings: boolean,
): Promise<void> =>
  writeTable(
    world,
    ['ROOM', 'RECORDS', 'LAST RECORD', 'ONLINE'],
    rooms.map((it) => [it.room, recordsOf(it), formatTime(lastOf(it)), it.online]),
    hasHeadings,
  );

export function describe(world: World, name: string, options: AppOptions): Promise<number> {
  checkRoom(name);
  return withOperator(world, options, async (operator) => {
    const { revisions: _, ...room } = await operator.describe(name);
    if (options.json) {
      const members = room.members.map((it) => ({ ...it, state: JSON.parse(it.state) as unknown }));
      await writeJson(world, [{ ...room, members }]);
      return EXIT_OK;
    }
    await writeRows(world, room.topics, {
      json: false,
      none: `${name} has no records`,
      columns: {
        TOPIC: ({ topic }) => topic,
        RECORDS: ({ count }) => count,
        'LAST RECORD': ({ lastTimestampMs }) => formatTime(lastTimestampMs),
      },
    });
    if (room.topics.length > 0 && room.members.length > 0) await world.stdout.write('\n');
    await writeRows(world, room.members, {
      json: false,
      none: 'no members are online',
      columns: {
        USER: ({ user }) => user.id,
        NAME: ({ user }) => user.name ?? '-',
        CONNECTION: ({ id }) => id,
        STATE: ({ state }) => state,
      },
    });
    if (room.online > room.members.length)
      await printMessage(world, `${room.online - room.members.length} more are online`);
    return EXIT_OK;
  });
}

export function remove(
  world: World,
  names: readonly string[],
  options: RemoveOptions,
): Promise<number> {
  names.forEach(checkRoom);
  return withOperator(world, options, async (operator) => {
    for (const name of names) {
      // A room without records is deleted, too: an earlier deletion may have been interrupted.
      const records = recordsOf(await operator.describe(name));
      const content = plural(records, 'record');
      const warning = `this deletes room ${name} with ${content}, also in the browsers`;
      await confirmByName(world, name, warning, options.yes ?? false);
      const { isErased, leavesFiles, copies, remaining } = await operator.delete(name);
      let files = isErased
        ? 'the brokers now erase them from their files'
        : 'no page can read them any more, but this cluster cannot erase them: events stay in its files until their retention ends, and rows until compaction';
      const conditions = remaining?.map(({ until }) => until) ?? [];
      if (copies) conditions.push(`you delete ${copies.join(', ')}`);
      if (conditions.length > 0) files = `copies may stay until ${conditions.join(', and until ')}`;
      if (leavesFiles)
        files =
          'its attached files stay until a version of the app with `files` runs (docs/reference/files.md)';
      if (options.json)
        await writeJson(world, [
          { room: name, deleted: true, records, isErased, leavesFiles, copies, remaining },
        ]);
      else await printMessage(world, `deleted ${name} with ${content}; ${files}`);
    }
    return EXIT_OK;
  });
}

export function recheck(world: World, options: RecheckOptions): Promise<number> {
  const { userId: user, room } = options;
  if (room !== undefined) checkRoom(room);
  return withOperator(world, options, async (operator) => {
    await operator.recheck({ user, room });
    const who = `${user ?? 'all users'} in ${room ?? 'all rooms'}`;
    if (options.json) await writeJson(world, [{ user, room, rechecked: true }]);
    else await printMessage(world, `the servers ask the rules again for ${who}`);
    return EXIT_OK;
  });
}
