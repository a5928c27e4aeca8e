/**
 * Reads and writes cluster.properties, the file that records the layout of a development cluster: the number of
 * brokers, their ports and their configuration. The file is in the cluster's data folder.
 */
import { join } from 'node:path';
import { votersOf } from './layout.ts';
import type { ClusterLayout } from './layout.ts';
import { UsageError } from '../../../host/world.ts';
import type { World } from '../../../host/world.ts';

const LAYOUT_FILE = 'cluster.properties';
/** A broker writes this file into its data folder. */
const SINGLE_BROKER_FILE = 'meta.properties';

/** Undefined if the folder contains no cluster. */
export async function readLayout(folder: string, world: World): Promise<ClusterLayout | undefined> {
  const path = join(folder, LAYOUT_FILE);
  const text = await world.readFile(path);
  return text === undefined ? undefined : parseLayout(text, path);
}

export const writeLayout = (folder: string, layout: ClusterLayout, world: World): Promise<void> =>
  world.writeFile(join(folder, LAYOUT_FILE), formatLayout(layout));

/** The folder of a single broker cannot become the folder of a cluster. */
export async function refuseSingleBroker(folder: string, world: World): Promise<void> {
  if ((await world.readFile(join(folder, SINGLE_BROKER_FILE))) !== undefined)
    throw new UsageError(
      `${folder} contains the data of a single broker: choose another --data-dir for a cluster`,
    );
}

const formatLayout = (layout: ClusterLayout): string =>
  [
    '# Written by `odradek up --brokers`. To start one of these brokers again: `odradek up --node-id N`.',
    `# ${votersOf(layout)}`,
    `brokers=${layout.brokers}`,
    `host=${layout.host}`,
    `port=${layout.port}`,
    `http.port=${layout.httpPort}`,
    ...layout.config.map((path) => `config=${path}`),
    ...layout.set.map((entry) => `set=${entry}`),
    ...(layout.app === undefined ? [] : [`app=${layout.app}`]),
    '',
  ].join('\n');

export function parseLayout(text: string, path: string): ClusterLayout {
  const found = new Map<string, string[]>();
  for (const line of text.split('\n')) {
    const at = line.indexOf('=');
    if (line.startsWith('#') || at < 0) continue;
    const key = line.slice(0, at);
    found.set(key, [...(found.get(key) ?? []), line.slice(at + 1)]);
  }
  const number = (key: string): number => {
    const value = found.get(key)?.[0] ?? '';
    if (!/^[1-9]\d{0,4}$/.test(value))
      throw new UsageError(
        `${path}: ${key}=${value} is invalid. Restore the file as \`odradek up --brokers\` wrote it, or choose another --data-dir`,
      );
    return Number(value);
  };
  return {
    brokers: number('brokers'),
    host: found.get('host')?.[0] ?? '127.0.0.1',
    port: number('port'),
    httpPort: number('http.port'),
    config: found.get('config') ?? [],
    set: found.get('set') ?? [],
    ...(found.has('app') && { app: found.get('app')![0]! }),
  };
}
