/** Implements the command `odradek quota` with its subcommands `list`, `set` and `remove`. */
import { alterQuotas, listQuotas, type QuotaEntity, type Quotas } from '@odradek/client/quotas';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { writeJson, writeRows } from '../../output/table.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface QuotaOptions extends ClientOptions {
  readonly forUser?: string;
  readonly forEveryUser?: boolean;
  readonly forClientId?: string;
  readonly forEveryClientId?: boolean;
  readonly forIp?: string;
  readonly forEveryIp?: boolean;
}

interface Row {
  readonly user: string | null | undefined;
  readonly clientId: string | null | undefined;
  readonly ip: string | null | undefined;
  readonly key: string;
  readonly value: number;
}

const shown = (name: string | null | undefined): string =>
  name === undefined ? '-' : (name ?? '(default)');

const COLUMNS: Readonly<Record<string, (row: Row) => string>> = {
  USER: ({ user }) => shown(user),
  'CLIENT-ID': ({ clientId }) => shown(clientId),
  IP: ({ ip }) => shown(ip),
  QUOTA: ({ key }) => key,
  VALUE: ({ value }) => String(value),
};

export const list = (world: World, { json, ...options }: QuotaOptions): Promise<number> => {
  const filter = entityOf(options);
  return withCluster(world, options, async (cluster) => {
    const rows = (await listQuotas(cluster, filter)).flatMap(rowsOf);
    await writeRows(world, rows.toSorted(byEntity), { json, none: 'no quotas', columns: COLUMNS });
    return EXIT_OK;
  });
};

const byEntity = (a: Row, b: Row): number => {
  const keyOf = (it: Row): string =>
    [it.user, it.clientId, it.ip].map(shown).concat(it.key).join(' ');
  return keyOf(a) < keyOf(b) ? -1 : 1;
};

const rowsOf = ({ entity, values }: Quotas): readonly Row[] =>
  Object.entries(values).map(([key, value]) => ({
    user: entity.user,
    clientId: entity['client-id'],
    ip: entity.ip,
    key,
    value,
  }));

export const set = (
  world: World,
  pairs: readonly string[],
  options: QuotaOptions,
): Promise<number> => {
  const values = pairs.map((pair): [key: string, value: number] => {
    const [, key, text] = /^([^=]+)=(.+)$/.exec(pair) ?? [];
    const value = Number(text);
    if (key === undefined || Number.isNaN(value))
      throw new UsageError(`${pair}: expected key=number`);
    return [key, value];
  });
  return change(world, options, () => Object.fromEntries(values), 'set');
};

export const remove = (
  world: World,
  keys: readonly string[],
  options: QuotaOptions,
): Promise<number> =>
  change(
    world,
    options,
    (known) =>
      Object.fromEntries((keys.length === 0 ? Object.keys(known) : keys).map((it) => [it, null])),
    'removed',
  );

/** `changeOf` gets the quotas that the entity has. */
const change = (
  world: World,
  { json, ...options }: QuotaOptions,
  changeOf: (known: Quotas['values']) => Readonly<Record<string, number | null>>,
  done: 'set' | 'removed',
): Promise<number> => {
  const entity = entityOf(options);
  const types = Object.keys(entity);
  if (types.length === 0)
    throw new UsageError(
      'name a user, a client id or an address: use --for-user, --for-client-id or --for-ip',
    );
  return withCluster(world, options, async (cluster) => {
    // The filter also selects more specific entities, such as this user with a client id.
    const known = (await listQuotas(cluster, entity)).find(
      (it) => Object.keys(it.entity).length === types.length,
    );
    const values = changeOf(known?.values ?? {});
    const absent = Object.keys(values).find((key) => known?.values[key] === undefined);
    if (done === 'removed' && (known === undefined || absent !== undefined))
      throw new UsageError(`there is no such quota${absent === undefined ? '' : `: ${absent}`}`);
    await alterQuotas(cluster, entity, values);
    if (json) await writeJson(world, [{ entity, values }]);
    else await printMessage(world, `${done} ${plural(Object.keys(values).length, 'quota')}`);
    return EXIT_OK;
  });
};

const entityOf = (options: QuotaOptions): QuotaEntity => {
  const named = [
    ['user', options.forUser, options.forEveryUser],
    ['client-id', options.forClientId, options.forEveryClientId],
    ['ip', options.forIp, options.forEveryIp],
  ] as const;
  return Object.fromEntries(
    named.flatMap(([type, name, isDefault]) => {
      if (name !== undefined && isDefault)
        throw new UsageError(`use either --for-${type} or --for-every-${type}`);
      return name === undefined && !isDefault ? [] : [[type, name ?? null]];
    }),
  );
};
