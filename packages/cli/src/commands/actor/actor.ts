/** Implements the command `odradek actor` with its subcommands `list` and `retry`. */
import { listActors, listKinds, retryActors, type ListedActor } from '@odradek/actors/operator';
import type { Cluster } from '@odradek/client';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { EXIT_OK, UsageError, type World } from '../../host/world.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { writeJson, writeRows } from '../../output/table.ts';

export interface RetryOptions extends ClientOptions {
  readonly state?: string;
}

export interface ListOptions extends RetryOptions {
  readonly status?: 'active' | 'done';
  readonly needsRetry?: true;
  readonly waiting?: true;
  readonly limit?: number;
}

type Row = ListedActor & { readonly kind: string };

const COLUMNS: Readonly<Record<string, (row: Row) => string>> = {
  KIND: ({ kind }) => kind,
  ID: ({ id }) => id,
  STATE: ({ value }) => pathsOf(value).join(',') || '-',
  STEPS: ({ steps }) => String(steps),
  CHANGED: ({ changedMs }) => new Date(changedMs).toISOString(),
  PROBLEM: ({ needsRetry, waitsBecause }) =>
    waitsBecause === undefined ? (needsRetry ? 'needs a retry' : '-') : `waits: ${waitsBecause}`,
};

function pathsOf(value: ListedActor['value'] | undefined): string[] {
  if (typeof value === 'string') return [value];
  return Object.entries(value ?? {}).flatMap(([key, inner]) => {
    const paths = pathsOf(inner);
    return paths.length === 0 ? [key] : paths.map((path) => `${key}.${path}`);
  });
}

export const list = (
  world: World,
  wanted: string | undefined,
  { json, state, status, needsRetry, waiting, limit = Infinity, ...options }: ListOptions,
): Promise<number> =>
  withCluster(world, options, async (cluster) => {
    const filter = { state, status, needsRetry, isWaiting: waiting };
    const rows: Row[] = [];
    for (const kind of await kindsOf(cluster, wanted))
      if (rows.length < limit)
        for await (const actor of listActors({ cluster }, kind, filter))
          if (rows.push({ kind, ...actor }) === limit) break;
    await writeRows(world, rows, { json, none: 'no actors', columns: COLUMNS });
    return EXIT_OK;
  });

export function retry(
  world: World,
  kind: string,
  ids: readonly string[],
  { json, state, ...options }: RetryOptions,
): Promise<number> {
  if (ids.length > 0 && state !== undefined) throw new UsageError('give either ids or --state');
  return withCluster(world, options, async (cluster) => {
    await kindsOf(cluster, kind);
    const retried = await retryActors({ cluster }, kind, ids.length > 0 ? ids : { state });
    if (json)
      await writeJson(
        world,
        retried.map((id) => ({ kind, id })),
      );
    else await printMessage(world, `asked the hosts to retry ${plural(retried.length, 'actor')}`);
    return EXIT_OK;
  });
}

async function kindsOf(cluster: Cluster, wanted: string | undefined): Promise<readonly string[]> {
  const kinds = await listKinds(cluster);
  if (wanted === undefined) return kinds;
  if (kinds.includes(wanted)) return [wanted];
  throw new UsageError(`there is no kind ${wanted}: the cluster has ${kinds.join(', ') || 'none'}`);
}
