/** Connects the subcommands of `odradek room` to the room servers of one app. */
import { NoBrokerReachable, type Cluster } from '@odradek/client';
import { RoomOperator, listApps, problemOfRoom } from '@odradek/rooms/operator';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { resolveSettings } from '../../connection/settings.ts';
import { UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';
import { findFolderServer } from './folder-server.ts';

export interface AppOptions extends ClientOptions {
  readonly app?: string;
}

/** Unless the user has named brokers, the server of the current folder comes before the default address. */
export async function withOperator<T>(
  world: World,
  options: AppOptions,
  work: (operator: RoomOperator, cluster: Cluster, app: string) => Promise<T>,
): Promise<T> {
  const { brokers } = await resolveSettings(world, options);
  const found = brokers.origin === 'default' ? await findFolderServer(world) : undefined;
  let isConnected = false;
  try {
    return await withCluster(world, { ...options, ...found }, async (cluster) => {
      isConnected = true;
      const app = chosenApp(await listApps(cluster), options.app);
      return work(new RoomOperator(cluster, app), cluster, app);
    });
  } catch (cause) {
    if (isConnected || !(found && 'whyNone' in found && cause instanceof NoBrokerReachable))
      throw cause;
    throw new Error(
      `${found.whyNone}, and none answers at ${brokers.value}. Start the app's server and run this in its folder, or pass --brokers`,
      { cause },
    );
  }
}

export function chosenApp(apps: readonly string[], wanted: string | undefined): string {
  if (apps.length === 0)
    throw new Error(
      'the cluster has no app with rooms, or you may not see its topic odradek.rooms.NAME.control',
    );
  if (wanted === undefined && apps.length > 1)
    throw new UsageError(`choose an app with --app: ${apps.join(', ')}`);
  if (wanted !== undefined && !apps.includes(wanted))
    throw new Error(`the cluster has no app ${wanted}; it has ${apps.join(', ')}`);
  return wanted ?? apps[0]!;
}

export function checkRoom(name: string): void {
  const problem = problemOfRoom(name);
  if (problem !== undefined) throw new UsageError(problem);
}

/** Such as 2026-03-01T17:04:05Z. A Kafka program can write any timestamp. */
export function formatTime(timestampMs: number): string {
  const time = new Date(timestampMs);
  return timestampMs < 0 || Number.isNaN(time.getTime())
    ? '-'
    : time.toISOString().replace(/\.\d+/, '');
}
