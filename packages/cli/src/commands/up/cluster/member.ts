/**
 * Lets `odradek up` restart a single broker of a development cluster. The broker's options are read from the cluster's
 * data folder, so that the broker listens on the same addresses as before.
 */
import { basename, dirname } from 'node:path';
import { readLayout } from './layout-file.ts';
import { VOTERS, dataFolder, optionsOf } from './layout.ts';
import type { UpOptions } from '../options.ts';
import { UsageError } from '../../../host/world.ts';
import type { World } from '../../../host/world.ts';

/**
 * Completes the options of `odradek up` if `--data-dir` is the folder of a cluster, or of one of its brokers. Returns
 * undefined for other folders, for --memory, and if --set contains the voters. Throws UsageError if the options select
 * no broker of the cluster.
 */
export async function findClusterMember(
  options: UpOptions,
  world: World,
): Promise<UpOptions | undefined> {
  const { nodeId } = options;
  if (options.memory === true || options.set?.some((it) => it.startsWith(VOTERS))) return undefined;
  const folder = dataFolder(options, world);
  let clusterFolder = folder;
  let layout = await readLayout(folder, world);
  const folderNodeId = /^broker-(\d+)$/.exec(basename(folder))?.[1];
  if (layout === undefined && folderNodeId !== undefined) {
    clusterFolder = dirname(folder);
    layout = await readLayout(clusterFolder, world);
    if (layout !== undefined && nodeId !== undefined && nodeId !== Number(folderNodeId))
      throw new UsageError(`--node-id ${nodeId}: ${folder} belongs to broker ${folderNodeId}`);
  }
  if (layout === undefined) return undefined;
  const wanted = nodeId ?? (clusterFolder === folder ? undefined : Number(folderNodeId));
  if (wanted === undefined)
    throw new UsageError(
      `${folder} contains a cluster of ${layout.brokers} brokers: start all with --brokers ${layout.brokers}, or one with --node-id N`,
    );
  if (wanted < 1 || wanted > layout.brokers)
    throw new UsageError(
      `--node-id ${wanted}: ${clusterFolder} contains the brokers 1 to ${layout.brokers}`,
    );
  const found = optionsOf(layout, wanted, clusterFolder, options);
  return {
    ...found,
    port: options.port ?? found.port ?? 0,
    httpPort: options.httpPort ?? found.httpPort ?? 0,
  };
}
