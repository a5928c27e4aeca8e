/**
 * `odradek tree import`: copies the znodes of a running ZooKeeper into Odradek's coordination tree, which works like
 * ZooKeeper's tree.
 */
import { importZooKeeperTree } from '@odradek/node';
import type { Endpoint } from '@odradek/ports';
import { EXIT_FAILURE, EXIT_OK, UsageError, type World } from '../../host/world.ts';

export interface ImportOptions {
  readonly from: string;
  readonly to: string;
  readonly digest?: readonly string[];
  readonly json?: boolean;
}

const DEFAULT_PORT = 2181;
const PATHS_SHOWN = 10;

export async function importTree(
  world: World,
  path: string,
  options: ImportOptions,
): Promise<number> {
  if (!/^(\/|(\/[^/]+)+)$/.test(path))
    throw new UsageError(`${path}: a path begins with / and does not end with /`);
  const fromEnvironment = world.environment['ZOOKEEPER_DIGEST'];
  const digests = [...(options.digest ?? []), ...(fromEnvironment ? [fromEnvironment] : [])];
  if (digests.some((it) => !it.includes(':')))
    throw new UsageError('--digest: write the login as USER:PASSWORD');
  const [from, to] = [serversOf('--from', options.from), serversOf('--to', options.to)];
  const report = await importZooKeeperTree({ from, to, path, digests });
  const { nodes, bytes, present, ephemeral, conflicts, changed } = report;
  await world.stdout.write(
    options.json
      ? `${JSON.stringify(report)}\n`
      : `Copied ${nodes} nodes with ${bytes} bytes. Already there: ${present}. Ephemeral and left out: ${ephemeral}.\n`,
  );
  await warn(
    world,
    conflicts,
    'differ from existing nodes and were not copied. Delete them at the target',
  );
  await warn(
    world,
    changed,
    'changed during the import. Stop their writers, delete them at the target',
  );
  return conflicts.length + changed.length === 0 ? EXIT_OK : EXIT_FAILURE;
}

async function warn(world: World, paths: readonly string[], what: string): Promise<void> {
  if (paths.length === 0) return;
  const shown = paths
    .toSorted()
    .slice(0, PATHS_SHOWN)
    .map((it) => `  ${it}\n`);
  const more =
    paths.length > PATHS_SHOWN
      ? `  and ${paths.length - PATHS_SHOWN} more (--json lists all)\n`
      : '';
  await world.stderr.write(`These nodes ${what}, and import again:\n${shown.join('')}${more}`);
}

function serversOf(flag: string, text: string): readonly Endpoint[] {
  return text.split(',').map((server) => {
    const [, ipv6, name, port = DEFAULT_PORT] =
      /^(?:\[([^\]]+)\]|([^:/\s]+))(?::(\d{1,5}))?$/.exec(server.trim()) ?? [];
    const host = ipv6 ?? name;
    if (host === undefined || Number(port) > 65_535)
      throw new UsageError(
        `${flag} ${text}: write HOST:PORT, with commas between servers. Give a path as the argument`,
      );
    return { host, port: Number(port) };
  });
}
