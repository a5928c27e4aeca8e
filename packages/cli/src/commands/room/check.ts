/** `odradek room check` compares the file of an app's next version with the cluster. */
import { checkDeploy, type Change, type Unfit } from '@odradek/rooms/operator';
import { EXIT_FAILURE, EXIT_OK, type World } from '../../host/world.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { writeJson, writeTable } from '../../output/table.ts';
import { withOperator, type AppOptions } from './operator.ts';

/** For each topic. `--json` prints all. */
const UNFIT_SHOWN_MAX = 20;

export async function check(world: World, file: string, options: AppOptions): Promise<number> {
  const app = await (await import('../../host/app-file.ts')).importApp(file, 'the app');
  return withOperator(world, { app: app.name, ...options }, async (operator, cluster) => {
    const changes: Change[] = [];
    const shown: Unfit[] = [];
    const counts = new Map<string, number>();
    for await (const found of checkDeploy(cluster, app, await operator.topics())) {
      if (options.json) await writeJson(world, [found]);
      if (found.type === 'change') changes.push(found);
      else {
        const count = (counts.get(found.topic) ?? 0) + 1;
        counts.set(found.topic, count);
        if (count <= UNFIT_SHOWN_MAX) shown.push(found);
      }
    }
    if (!options.json) await print(world, changes, shown);
    for (const [topic, count] of counts)
      await printMessage(
        world,
        `${plural(count, 'record')} of ${topic} would not fit: add a migration, or replace or delete ${count === 1 ? 'it' : 'them'}`,
      );
    const blocking = changes.filter(({ isBlocking }) => isBlocking).map(({ topic }) => topic);
    for (const topic of new Set(blocking))
      await printMessage(world, `${topic} cannot be used as ${file} describes it`);
    if (counts.size + blocking.length > 0) return EXIT_FAILURE;
    if (!options.json)
      await printMessage(
        world,
        `${changes.length === 0 ? 'no topic changes, and ' : ''}all stored records fit`,
      );
    return EXIT_OK;
  });
}

async function print(
  world: World,
  changes: readonly Change[],
  unfit: readonly Unfit[],
): Promise<void> {
  const rows = changes.map(({ topic, text }) => [topic, text]);
  if (rows.length > 0) await writeTable(world, ['TOPIC', 'CHANGE'], rows);
  if (unfit.length === 0) return;
  if (rows.length > 0) await world.stdout.write('\n');
  await writeTable(
    world,
    ['TOPIC', 'ROOM', 'KEY', 'OFFSET', 'WHY IT WOULD NOT FIT'],
    unfit.map(({ topic, room, key, offset, problem }) => [
      topic,
      room,
      key ?? '-',
      offset,
      problem,
    ]),
  );
}
