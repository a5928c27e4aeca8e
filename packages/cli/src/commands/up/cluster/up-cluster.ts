/**
 * `odradek up --brokers 3` starts a cluster for development. Each broker runs in its own process, so you can kill one
 * to simulate the failure of a machine.
 */
import { readLayout, refuseSingleBroker, writeLayout } from './layout-file.ts';
import { checkBrokerCount, dataFolder, planLayout } from './layout.ts';
import { ClusterSupervisor } from './supervisor.ts';
import type { RestartPolicy } from './supervisor.ts';
import type { UpOptions } from '../options.ts';
import { UsageError } from '../../../host/world.ts';
import type { World } from '../../../host/world.ts';

const RESTART: RestartPolicy = { firstMs: 500, maxMs: 30_000, stableMs: 60_000 };

export async function upCluster(
  options: UpOptions,
  world: World,
  restart: RestartPolicy = RESTART,
): Promise<number> {
  const count = options.brokers ?? 0;
  refuseContradictions(options, count);
  const folder = dataFolder(options, world);
  const isStored = options.memory !== true;
  const stored = isStored ? await readLayout(folder, world) : undefined;
  const layout = await planLayout(count, options, stored, world);
  if (isStored) {
    await refuseSingleBroker(folder, world);
    await writeLayout(folder, layout, world);
  }
  return new ClusterSupervisor(options, world, layout, folder, restart).run();
}

function refuseContradictions({ nodeId, http, memory, restart }: UpOptions, brokers: number): void {
  checkBrokerCount(brokers);
  if (nodeId !== undefined)
    throw new UsageError('--node-id selects one broker: it cannot be combined with --brokers');
  if (!http)
    throw new UsageError(
      '--no-http cannot be combined with --brokers: the brokers connect to each other over HTTP',
    );
  if (memory && restart)
    throw new UsageError(
      '--restart cannot be combined with --memory: a broker that has lost its vote must not return with the same node id',
    );
}
