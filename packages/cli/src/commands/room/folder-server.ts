/** Finds the server whose data is in the current folder. An embedded broker listens on a free port, and notes it there. */
import { join } from 'node:path';
import type { World } from '../../host/world.ts';

export type FolderServer = { readonly brokers: string } | { readonly whyNone: string };

/** A folder that came from elsewhere must not send the user's password to another machine. */
const LOOPBACK = /^(127\.0\.0\.1|\[::1\]|localhost):\d+$/;

export async function findFolderServer(world: World): Promise<FolderServer> {
  const { ODRADEK_DATA_DIR, DATA_DIR } = world.environment;
  const top = ODRADEK_DATA_DIR || DATA_DIR || '.odradek';
  let whyNone = `no server has its data in ${top}`;
  for (const folder of [top, join(top, 'rooms')]) {
    const read = async (name: string): Promise<string | undefined> =>
      (await world.readFile(join(folder, name)).catch(() => undefined))?.trim();
    const [pid, brokers] = (await read('~derived/address'))?.split(' ') ?? [];
    if (brokers === undefined) continue;
    if (pid !== (await read('odradek.pid')) || !world.isRunning(Number(pid)))
      whyNone = `the server of ${folder} has stopped`;
    else if (LOOPBACK.test(brokers)) return { brokers };
    else whyNone = `the server of ${folder} listens only at ${brokers}`;
  }
  return { whyNone };
}
