/** `odradek backup` and `odradek restore` (docs/operating/backup.md). */
import { ClientClosed } from '@odradek/client';
import {
  backUpBroker,
  damagedLogs,
  lackingStores,
  restoreBroker,
  verifyBackup,
} from '@odradek/node/backup';
import type { Manifest } from '@odradek/node/backup';
import { dataFolder } from '../up/cluster/layout.ts';
import { interruptible } from '../../host/interruption.ts';
import { formatBytes, plural, printMessage } from '../../output/messages.ts';
import { EXIT_FAILURE, EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface BackupOptions {
  readonly dataDir?: string;
  readonly verify?: boolean;
}

export interface RestoreOptions {
  readonly dataDir?: string;
  readonly replace?: boolean;
}

export const backup = (world: World, folder: string, options: BackupOptions): Promise<number> =>
  untilSignal(world, async (signal) => {
    const made = options.verify
      ? undefined
      : await backUpBroker(dataFolder(options, world), folder, signal);
    const manifest = made?.manifest ?? (await verifyBackup(folder, signal));
    const damaged = await damagedLogs(folder, manifest, signal);
    if (made?.warning !== undefined) await printMessage(world, `warning: ${made.warning}`);
    await warnOfLackingStores(world, folder, manifest);
    if (damaged.length > 0) {
      await printMessage(
        world,
        `odradek: ${folder} is a whole copy, but the broker's own logs were damaged (docs/internals/log.md): ${damaged.join(', ')}`,
      );
      return EXIT_FAILURE;
    }
    const pausedMs = made?.pausedMs;
    const pause = pausedMs === undefined ? '' : `; the broker paused for ${Math.ceil(pausedMs)} ms`;
    await printMessage(world, `${folder} is a verified backup: ${describe(manifest)}${pause}`);
    return EXIT_OK;
  });

export const restore = (world: World, folder: string, options: RestoreOptions): Promise<number> =>
  untilSignal(world, async (signal) => {
    const directory = dataFolder(options, world);
    const mayReplace = options.replace ?? false;
    const { manifest, replacedFolder } = await restoreBroker(folder, directory, {
      mayReplace,
      signal,
    });
    await printMessage(world, `restored ${directory}: ${describe(manifest)}`);
    await printMessage(
      world,
      `what was deleted or erased after ${manifest.createdAt} is back: repeat those deletions before users connect`,
    );
    await warnOfLackingStores(world, folder, manifest);
    if (replacedFolder !== undefined)
      await printMessage(
        world,
        `the earlier files are in ${replacedFolder}: no erasure reaches them, so delete that folder when you no longer need them`,
      );
    return EXIT_OK;
  });

const untilSignal = (
  world: World,
  work: (signal: AbortSignal) => Promise<number>,
): Promise<number> =>
  interruptible(world, (signal) =>
    work(signal).catch((error: unknown) => {
      throw signal.aborted && error === signal.reason ? new ClientClosed('interrupted') : error;
    }),
  );

async function warnOfLackingStores(
  world: World,
  folder: string,
  manifest: Manifest,
): Promise<void> {
  for (const location of await lackingStores(folder, manifest))
    await printMessage(
      world,
      `warning: the backup lacks the files of rooms, which are in ${location} (docs/operating/files.md)`,
    );
}

function describe({ files, objects, createdAt }: Manifest): string {
  const bytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const ofRooms = objects ? `, and ${formatBytes(objects.sizeBytes)} of files in rooms` : '';
  return `${plural(files.length, 'file')}, ${formatBytes(bytes)}${ofRooms}, as of ${createdAt}`;
}
