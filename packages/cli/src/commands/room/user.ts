/** Implements `odradek room user`. */
import { followedTopicsOf, type UserReport } from '@odradek/rooms/operator';
import { EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { formatTable, oneLine, writeJson } from '../../output/table.ts';
import { styleFor } from '../../output/style.ts';
import { formatTime, withOperator, type AppOptions } from './operator.ts';

type Row = readonly (string | number)[];

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

export const user = (world: World, id: string, options: AppOptions): Promise<number> =>
  withOperator(world, options, async (operator) => {
    const report = await operator.user(id);
    if (options.json) await writeJson(world, [report]);
    else await writeReport(world, report);
    if (report.silentServers.length > 0)
      await printMessage(
        world,
        `this may be incomplete, because these servers have not answered: ${report.silentServers.join(', ')}`,
      );
    return EXIT_OK;
  });

async function writeReport(world: World, report: UserReport): Promise<void> {
  const { connections, connectionCount, refusals, servers } = report;
  const { bold } = styleFor(world, world.stdout);
  const section = (
    title: string,
    headings: readonly string[],
    rows: Row[],
    count: number,
  ): string =>
    count === 0
      ? `\n${title}: none\n`
      : `\n${title}${rows.length < count ? ` (${rows.length} of ${count})` : ''}:\n${formatTable(headings, rows, bold)}`;
  const total = (name: 'roomCount' | 'waitingCount'): number =>
    connections.reduce((sum, connection) => sum + connection[name], 0);
  const sections = [
    `User ${oneLine(report.user)}, on ${plural(servers.length, 'server')}\n`,
    section(
      'Connections',
      ['CONNECTION', 'ADDRESS', 'SINCE', 'SILENT FOR', 'WRITTEN', 'READING'],
      connections.map((it) => [
        it.id,
        it.remoteAddress ?? '-',
        formatTime(it.connectedMs),
        seconds(it.silentMs),
        it.writtenCount,
        it.isSlow ? 'falls behind' : 'keeps up',
      ]),
      connectionCount,
    ),
    section(
      'Rooms',
      ['ROOM', 'ACCESS', 'CONNECTION', 'FOLLOWS'],
      connections.flatMap(({ id, rooms }) =>
        rooms.map((it) => [it.room, it.access, id, followedTopicsOf(it) || '-']),
      ),
      total('roomCount'),
    ),
    section(
      'Waiting writes',
      ['ROOM', 'TOPIC', 'CONNECTION', 'AGE', 'REASON'],
      connections.flatMap(({ id, waitingWrites }) =>
        waitingWrites.map((it) => [it.room, it.topic, id, seconds(it.waitedMs), it.reason]),
      ),
      total('waitingCount'),
    ),
    section(
      'Last refusals',
      ['TIME', 'TIMES', 'ACTION', 'ROOM', 'TOPIC', 'ERROR', 'REASON'],
      refusals.map((it) => [
        formatTime(it.atMs),
        it.count,
        it.action,
        it.room ?? '-',
        it.topic ?? '-',
        it.errorName,
        it.reason,
      ]),
      refusals.length,
    ),
  ];
  await world.stdout.write(sections.join(''));
}
