/**
 * `odradek config` shows and changes the configuration of topics, brokers and groups.
 */
import { Admin } from '@odradek/client';
import type { ConfigChange, ConfigEntry, ConfigResource } from '@odradek/client';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { printMessage } from '../../output/messages.ts';
import { isSecret } from '../../connection/security-settings.ts';
import { resolveSettings } from '../../connection/settings.ts';
import { writeJson, writeTable } from '../../output/table.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

/** Selects a configuration. At most one of these options may be set. */
interface ResourceOptions extends ClientOptions {
  readonly topic?: string;
  readonly broker?: number;
  readonly allBrokers?: boolean;
  readonly group?: string;
}

export interface PrintConfigOptions extends ResourceOptions {
  readonly origin?: boolean;
  readonly all?: boolean;
}

export interface ChangeOptions extends ResourceOptions {
  readonly dryRun?: boolean;
}

interface Row {
  readonly key: string;
  readonly value: string | null;
  readonly origin: string;
}

/** Descriptions of the sources that DescribeConfigs reports. */
const ORIGINS: Readonly<Record<ConfigEntry['source'], string>> = {
  topic: 'set for this topic',
  broker: 'set for this broker while it runs',
  cluster: 'set for all brokers while they run',
  static: "the broker's start: file, environment or flag",
  default: 'default',
  'broker logger': 'set for a logger',
  'client metrics': 'set for client metrics',
  group: 'set for this group',
  unknown: 'unknown',
};

/**
 * Prints the configuration of the selected topic, broker or group. If none is selected, prints the settings of the
 * `odradek` command itself, such as the addresses of the brokers.
 */
export async function print(world: World, options: PrintConfigOptions): Promise<number> {
  const resource = resourceOf(options);
  const rows =
    resource === undefined
      ? await ownRows(world, options)
      : await withCluster(world, options, async (cluster) =>
          (await new Admin(cluster).describeConfig(resource))
            .filter((entry) => options.all || isShown(resource, entry))
            .map(rowOf),
        );
  const sorted = [...rows].sort((a, b) => (a.key < b.key ? -1 : 1));
  if (options.json) await writeJson(world, sorted);
  else if (sorted.length === 0)
    await printMessage(world, 'no values are set; --all also prints the defaults');
  else if (options.origin)
    await writeTable(
      world,
      ['KEY', 'VALUE', 'ORIGIN'],
      sorted.map(({ key, value, origin }) => [key, value ?? '-', origin]),
    );
  else await world.stdout.write(sorted.map(({ key, value }) => `${key}=${value ?? ''}\n`).join(''));
  return EXIT_OK;
}

async function ownRows(world: World, options: PrintConfigOptions): Promise<readonly Row[]> {
  const { brokers, timeout, user, security } = await resolveSettings(world, options);
  return [brokers, timeout, ...(user ? [user] : []), ...security.values()].map(
    ({ name, value, origin }) =>
      isSecret(name)
        ? { key: name, value: null, origin: `${origin} (hidden)` }
        : { key: name, value, origin },
  );
}

/**
 * Without --all, defaults are left out. For topics and groups, only the values that are set for the topic or group
 * itself are shown.
 */
const isShown = (resource: ConfigResource, { source, isOverride }: ConfigEntry): boolean =>
  'broker' in resource ? source !== 'default' : isOverride;

const rowOf = ({ name, value, source, isSensitive }: ConfigEntry): Row => ({
  key: name,
  value: isSensitive ? null : value,
  origin: `${ORIGINS[source]}${isSensitive ? ' (hidden)' : ''}`,
});

export function set(
  world: World,
  pairs: readonly string[],
  options: ChangeOptions,
): Promise<number> {
  const changes = Object.fromEntries(
    pairs.map((pair) => {
      const at = pair.indexOf('=');
      if (at < 1) throw new UsageError(`${pair}: expected key=value`);
      return [pair.slice(0, at), pair.slice(at + 1)];
    }),
  );
  return change(world, changes, options);
}

export const remove = (
  world: World,
  keys: readonly string[],
  options: ChangeOptions,
): Promise<number> => change(world, Object.fromEntries(keys.map((key) => [key, null])), options);

function change(
  world: World,
  changes: Readonly<Record<string, ConfigChange>>,
  { dryRun = false, json, ...options }: ChangeOptions,
): Promise<number> {
  const resource = resourceOf(options);
  if (resource === undefined)
    throw new UsageError('use one of --topic, --broker, --all-brokers and --group');
  return withCluster(world, options, async (cluster) => {
    const admin = new Admin(cluster);
    await admin.alterConfig(resource, changes, { validateOnly: dryRun });
    if ('broker' in resource && !dryRun) await warnOfUnknownKeys(world, admin, resource, changes);
    if (json) await writeJson(world, [{ ...resource, changes, dryRun }]);
    else {
      const keys = Object.keys(changes).join(', ');
      await printMessage(world, dryRun ? `dry run: ${keys} can be changed` : `changed ${keys}`);
    }
    return EXIT_OK;
  });
}

/** Brokers store unknown keys, as Apache Kafka does. Such a key may be misspelled. */
async function warnOfUnknownKeys(
  world: World,
  admin: Admin,
  resource: ConfigResource,
  changes: Readonly<Record<string, ConfigChange>>,
): Promise<void> {
  const known = new Set((await admin.describeConfig(resource)).map(({ name }) => name));
  for (const [key, value] of Object.entries(changes))
    if (value !== null && !known.has(key))
      await printMessage(
        world,
        `warning: ${key} is stored, but has no effect, because it is not a broker's configuration key`,
      );
}

function resourceOf({
  topic,
  broker,
  allBrokers,
  group,
}: ResourceOptions): ConfigResource | undefined {
  const named: readonly ConfigResource[] = [
    ...(topic === undefined ? [] : [{ topic }]),
    ...(broker === undefined ? [] : [{ broker }]),
    ...(allBrokers ? [{ broker: '' as const }] : []),
    ...(group === undefined ? [] : [{ group }]),
  ];
  if (named.length > 1)
    throw new UsageError('use only one of --topic, --broker, --all-brokers and --group');
  return named[0];
}
