/** `odradek link create`, `list`, `describe` and `delete`. A link copies topics from one cluster to another. */
import { createLink, deleteLink, describeLinks } from '@odradek/client/links';
import type { LinkInfo } from '@odradek/client/links';
import { parseBrokers } from '../../connection/brokers.ts';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { deleteEach } from '../delete-each.ts';
import type { DeleteOptions } from '../shared-options.ts';
import { printMessage, suggest } from '../../output/messages.ts';
import { writeJson, writeRows } from '../../output/table.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface CreateOptions extends ClientOptions {
  readonly from: string;
  readonly topics: string;
  readonly groups?: string;
  readonly sourceConfig?: string;
}

/** The settings for the connection to the other cluster. Other keys in the file have no effect. */
const CONNECTION_KEYS = /^(security|sasl|ssl)\./;

export async function create(
  world: World,
  name: string,
  { from, topics, groups = '', sourceConfig, json, ...connect }: CreateOptions,
): Promise<number> {
  const settings = sourceConfig === undefined ? new Map() : await readLogin(world, sourceConfig);
  const link = {
    name,
    direction: 'from',
    addresses: addressesIn(from),
    topics: namesIn(topics),
    groups: namesIn(groups),
    settings,
  } as const;
  return withCluster(world, connect, async (cluster) => {
    await createLink(cluster, link);
    if (json) await writeJson(world, [{ link: name, created: true }]);
    else await printMessage(world, `created link ${name}`);
    await suggest(world, `odradek link describe ${name}`);
    return EXIT_OK;
  });
}

export const list = (world: World, { json, ...connect }: ClientOptions): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    await writeRows(world, await describeLinks(cluster), {
      json,
      none: 'no links; odradek link create --help shows how to create one',
      columns: LINK_COLUMNS,
    });
    return EXIT_OK;
  });

export const describe = (
  world: World,
  name: string,
  { json, ...connect }: ClientOptions,
): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    const [link] = await describeLinks(cluster, [name]);
    if (link === undefined) throw new UsageError(`link ${name} does not exist`);
    if (json) {
      await writeJson(world, [link]);
      return EXIT_OK;
    }
    await writeRows(world, [link], { json, none: '', columns: LINK_COLUMNS });
    await world.stdout.write('\n');
    await writeRows(world, link.topics, {
      json,
      none: 'the link has no topics yet',
      columns: {
        TOPIC: ({ topic }) => topic,
        LAG: ({ lag }) => lag ?? '-',
        PROBLEM: ({ reason }) => reason ?? '-',
      },
    });
    return EXIT_OK;
  });

export const remove = (
  world: World,
  names: readonly string[],
  options: DeleteOptions,
): Promise<number> =>
  deleteEach(world, names, options, {
    field: 'link',
    warn: (name) => `this ends link ${name}; its copies stay, and remain read-only`,
    remove: (name, cluster) => deleteLink(cluster, name),
  });

/** Undefined while the lag of a topic is not known. */
export const lagOf = ({ topics }: LinkInfo): number | undefined =>
  topics.reduce<number | undefined>(
    (sum, { lag }) => (sum === undefined || lag === undefined ? undefined : sum + lag),
    0,
  );

const LINK_COLUMNS: Readonly<Record<string, (link: LinkInfo) => string | number>> = {
  LINK: ({ name }) => name,
  STATE: ({ state }) => state,
  CLUSTER: ({ direction, addresses }) => `${direction} ${addresses.join(',')}`,
  TOPICS: ({ topics }) => topics.length,
  LAG: (link) => (link.state === 'finished' ? '-' : (lagOf(link) ?? '-')),
  REASON: ({ reason }) => reason ?? '-',
};

const namesIn = (text: string): readonly string[] =>
  text
    .split(',')
    .map((it) => it.trim())
    .filter((it) => it !== '');

function addressesIn(text: string): readonly string[] {
  const { link, endpoints } = parseBrokers(text);
  if (link.kind !== 'tcp')
    throw new UsageError(`${text}: a link connects over TCP, so use host:port`);
  return endpoints.map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`);
}

/** The broker cannot read the files that the settings name, so their content is sent to it. */
async function readLogin(world: World, path: string): Promise<ReadonlyMap<string, string>> {
  const text = await world.readFile(path);
  if (text === undefined) throw new UsageError(`--source-config: the file ${path} does not exist`);
  const { inlineFiles, parseProperties } = await import('../../connection/client-settings.ts');
  const settings = parseProperties(text, path).filter(({ key }) => CONNECTION_KEYS.test(key));
  return inlineFiles(new Map(settings.map(({ key, value }) => [key, value])));
}
