/**
 * The command `odradek doctor` uses this module to check whether the brokers can be reached. The module connects to the
 * addresses that the user has given and to the addresses that the brokers advertise. It also tries to connect over
 * WebSocket, and compares this machine's clock with a broker's clock.
 */
import { Admin, UnsupportedApi } from '@odradek/client';
import type { Cluster } from '@odradek/client';
import { apiVersionsRequest, apiVersionsResponse } from '@odradek/protocol';
import type { ApiVersionsResponse } from '@odradek/protocol';
import { messageOf } from '@odradek/ports/errors';
import { openCluster } from '../../connection/connect.ts';
import type { Access } from '../../connection/connect.ts';
import { singleReplicas } from '../cluster/facts.ts';
import { failed, ok, warning } from './finding.ts';
import type { Finding } from './finding.ts';
import type { Machine } from './machine.ts';
import { explainSecurity } from '../../connection/explain-security.ts';
import type { World } from '../../host/world.ts';

const TIMEOUT_MS = 3000;
/** Smaller differences cannot be measured reliably, because HTTP's `Date` header has a resolution of one second. */
const CLOCK_DIFFERENCE_MS_GOOD = 2000;
const PRODUCE = 0;
const FETCH = 1;

const apiVersionsApi = {
  request: apiVersionsRequest,
  response: apiVersionsResponse,
  maxVersion: 3,
};

export interface Remote {
  readonly world: World;
  readonly machine: Machine;
  readonly access: Access;
  readonly httpPort: number;
}

export async function checkBrokers(remote: Remote): Promise<readonly Finding[]> {
  const { world, access } = remote;
  const { endpoints } = access;
  const cluster = clusterOf(access);
  const shown = endpoints.map(({ host: name, port }) => `${name}:${port}`).join(', ');
  try {
    const startedMs = world.monotonicMs();
    const reached = await attempt(() => cluster.metadata({ topics: [] }));
    const tookMs = world.monotonicMs() - startedMs;
    if ('error' in reached)
      return [
        failed(
          `broker ${shown}`,
          explained(reached.error, access),
          'start a broker with odradek up, or set its address with --brokers or ODRADEK_BROKERS',
        ),
      ];
    const nodes = cluster.nodeIds;
    const findings: Finding[] = [ok(`broker ${shown}`, `answers in ${tookMs.toFixed(0)} ms`)];
    for (const nodeId of nodes) findings.push(await checkAdvertised(cluster, nodeId));
    if (nodes.length > 1) findings.push(await checkReplicas(cluster));
    findings.push(...(await checkAuthentication(cluster)));
    return findings;
  } finally {
    cluster.close();
  }
}

const explained = (message: string, access: Access): string =>
  (explainSecurity(new Error(message), access) as Error).message;

async function checkReplicas(cluster: Cluster): Promise<Finding> {
  const topics = await attempt(() => new Admin(cluster).listTopics());
  if ('error' in topics) return warning('replicas', `unknown: ${topics.error}`, 'try again');
  const single = singleReplicas(topics.value, cluster.nodeIds.length);
  return single === undefined
    ? ok('replicas', 'every topic has several')
    : warning('replicas', single.problem, single.command);
}

const ENTRANCE_KEYS =
  /^((advertised\.)?listeners|listener\..*|ssl\.client\.auth|super\.users|authorizer\.class\.name|node\.id|process\.roles|controller\.(quorum\.voters|listener\.names)|(amqp|zookeeper)\.(port|listener\.name))$/;

/** Whether other machines can connect to a broker without a login. */
async function checkAuthentication(cluster: Cluster): Promise<readonly Finding[]> {
  const check = 'authentication';
  const { exposuresIn } = await import('../../connection/client-settings.ts');
  const open = await attempt(async () => {
    const found = new Map<string, string>();
    for (const nodeId of cluster.nodeIds) {
      const config = await new Admin(cluster).describeConfig({ broker: nodeId });
      const entries = config.flatMap(({ name, value }) =>
        value !== null && ENTRANCE_KEYS.test(name)
          ? [{ key: name, value, origin: `broker ${nodeId}` }]
          : [],
      );
      for (const { message, advice } of exposuresIn(entries)) found.set(message, advice);
    }
    return [...found];
  });
  if ('error' in open)
    return [
      warning(
        check,
        `unknown: ${open.error}`,
        'run this command as a user who may describe the configuration of brokers',
      ),
    ];
  return open.value.length === 0
    ? [ok(check, 'other machines cannot connect without a login')]
    : open.value.map(([message, advice]) => warning(check, message, advice));
}

/** Clients use the advertised addresses after the first response. */
async function checkAdvertised(cluster: Cluster, nodeId: number): Promise<Finding> {
  const check = `broker ${nodeId} at ${cluster.addressOf(nodeId)}`;
  const reached = await attempt(() => askVersions(cluster, nodeId));
  return 'error' in reached
    ? failed(
        check,
        `the advertised address cannot be reached: ${reached.error}`,
        'set advertised.listeners to an address that clients can reach',
      )
    : ok(check, `the advertised address can be reached${reached.value}`);
}

/** Returns an empty text if the broker does not serve ApiVersions in a version that this client supports. */
async function askVersions(cluster: Cluster, nodeId: number): Promise<string> {
  const body = { clientSoftwareName: 'odradek', clientSoftwareVersion: 'doctor' };
  try {
    return `; ${versionsIn(await cluster.ask(nodeId, apiVersionsApi, body))}`;
  } catch (error) {
    if (error instanceof UnsupportedApi) return '';
    throw error;
  }
}

function versionsIn({ apiKeys }: ApiVersionsResponse): string {
  const upTo = (key: number): number =>
    apiKeys.find(({ apiKey }) => apiKey === key)?.maxVersion ?? -1;
  return `${apiKeys.length} APIs, Produce up to version ${upTo(PRODUCE)}, Fetch up to version ${upTo(FETCH)}`;
}

export async function checkWebSocket(remote: Remote): Promise<Finding> {
  const { world, access, httpPort } = remote;
  const { link, endpoints, tls } = access;
  const host = endpoints[0]?.host ?? '';
  const secure = tls !== undefined;
  const check = `WebSocket ${secure ? 'wss' : 'ws'}://${host}:${httpPort}/kafka`;
  if (link.kind === 'websocket') return ok('WebSocket', 'in use for this check');
  const webSocket = { kind: 'websocket', path: '/kafka', secure } as const;
  const cluster = clusterOf({
    ...access,
    host: await world.clientHost(webSocket, tls),
    endpoints: [{ host, port: httpPort }],
  });
  try {
    const reached = await attempt(() => cluster.metadata({ topics: [] }));
    return 'error' in reached
      ? warning(
          check,
          reached.error,
          'browsers cannot connect to the broker: start it without --no-http, and use the same --http-port here',
        )
      : ok(check, 'browsers can connect to the broker');
  } finally {
    cluster.close();
  }
}

export async function checkClock({ machine, access, httpPort }: Remote): Promise<Finding> {
  const check = 'clock';
  const host = access.endpoints[0]?.host ?? '';
  const name = host.includes(':') ? `[${host}]` : host;
  const beforeMs = machine.wallTimeMs();
  const answered = await attempt(() =>
    machine.httpDateMs(`http://${name}:${httpPort}/healthz`, TIMEOUT_MS),
  );
  const afterMs = machine.wallTimeMs();
  if ('error' in answered || Number.isNaN(answered.value))
    return warning(
      check,
      "the broker's time is unknown",
      'the broker reports its time over HTTP: check --http-port',
    );
  // The header has no fractions of a second, so the broker's time is half a second later on average.
  const difference = answered.value + 500 - (beforeMs + afterMs) / 2;
  return Math.abs(difference) <= CLOCK_DIFFERENCE_MS_GOOD
    ? ok(check, 'the broker has the same time')
    : warning(
        check,
        `the broker's clock is ${(Math.abs(difference) / 1000).toFixed(0)} s ${difference > 0 ? 'ahead' : 'behind'}`,
        'synchronise both clocks with NTP: timestamps of records and retention depend on them',
      );
}

export const clusterOf = (access: Access): Cluster =>
  openCluster({ ...access, timeoutMs: TIMEOUT_MS }, 'odradek-doctor');

async function attempt<T>(
  work: () => Promise<T>,
): Promise<{ readonly value: T } | { readonly error: string }> {
  try {
    return { value: await work() };
  } catch (error) {
    return { error: messageOf(error) };
  }
}
