/** Finds the databases whose rows a restore of the log may have made out of date. It needs neither a bridge nor a database. */
import { ClientClosed } from '@odradek/client';
import { readLogIds } from '../log/log-id.ts';
import { readNotes } from '../log/lost-calls.ts';
import { askRestoredMs } from '../log/restore-time.ts';
import type { RoomLogs } from '../log/room-logs.ts';
import type { RareWarnings } from '../rare-warnings.ts';

export interface LastRestore {
  /** 0 if there was none. */
  readonly restoredMs: number;
  /** Those that the log had followed before it. */
  readonly databases: readonly string[];
}

export async function lastRestoreOf(
  logs: RoomLogs,
  isFollowed: (database: string) => boolean,
  warnings: RareWarnings,
): Promise<LastRestore> {
  const { partition } = logs.state;
  const [ids, notes] = await partition.whenSynced(() =>
    Promise.all([readLogIds(logs), readNotes(logs)]),
  );
  // Release 0.3.0 notes neither the databases that it follows nor their incarnations.
  const followed = ids.filter(({ key }) => isFollowed(key!) || !notes.has(key!));
  if (followed.length === 0) return { restoredMs: 0, databases: [] };
  const { cluster, topic } = partition.client;
  const restoredMs = await askRestoredMs(cluster, topic).catch((error: unknown) => {
    if (error instanceof ClientClosed) throw error;
    warnings.warn('the server cannot find out whether its log was restored, and assumes so', {
      error,
    });
    return Math.ceil(cluster.host.clock.wallTimeMs());
  });
  const earlier = followed.filter(({ timestampMs }) => timestampMs < restoredMs);
  return { restoredMs, databases: earlier.map(({ key }) => key!) };
}
