/**
 * `odradek cluster elect` elects partition leaders. `odradek cluster unregister` removes a broker from the metadata.
 */
import { Admin } from '@odradek/client';
import { ErrorCode, errorName } from '@odradek/protocol';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { writeJson } from '../../output/table.ts';
import { EXIT_FAILURE, EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface ElectOptions extends ClientOptions {
  readonly preferred?: boolean;
  readonly unclean?: boolean;
  readonly topic?: string;
}

export async function elect(
  world: World,
  { preferred, unclean, topic, json, ...connect }: ElectOptions,
): Promise<number> {
  if (preferred && unclean) throw new UsageError('use either --preferred or --unclean');
  return withCluster(world, connect, async (cluster) => {
    const admin = new Admin(cluster);
    const partitions =
      topic === undefined
        ? null
        : (await admin.describeTopic(topic)).partitions.map(({ partitionIndex: partition }) => ({
            topic,
            partition,
          }));
    const results = await admin.electLeaders(unclean ? 'unclean' : 'preferred', partitions);
    const failed = results.filter(
      ({ errorCode }) =>
        errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.ELECTION_NOT_NEEDED,
    );
    if (json)
      await writeJson(
        world,
        results.map(({ errorCode, ...result }) => ({ ...result, error: errorName(errorCode) })),
      );
    else {
      const elected = results.filter(({ errorCode }) => errorCode === ErrorCode.NONE).length;
      await printMessage(
        world,
        elected === 0 && failed.length === 0
          ? 'no partition needs an election'
          : `elected leaders for ${plural(elected, 'partition')}`,
      );
      for (const { topic: name, partition, errorCode, errorMessage } of failed)
        await printMessage(
          world,
          `${name}-${partition}: ${errorMessage ?? 'not elected'} (${errorName(errorCode)})`,
        );
    }
    return failed.length === 0 ? EXIT_OK : EXIT_FAILURE;
  });
}

export const unregister = (
  world: World,
  nodeId: number,
  { json, ...connect }: ClientOptions,
): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    await new Admin(cluster).unregisterBroker(nodeId);
    if (json) await writeJson(world, [{ nodeId, unregistered: true }]);
    else await printMessage(world, `removed broker ${nodeId} from the metadata`);
    return EXIT_OK;
  });
