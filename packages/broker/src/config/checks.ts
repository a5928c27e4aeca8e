/** Checks that a broker's configuration values are consistent with each other. */
import type { BrokerConfig } from './broker-keys.ts';
import { groupProblems } from './group-checks.ts';
import {
  LISTENER_PROTOCOLS,
  parseListener,
  parseProtocolMap,
  resolveListeners,
} from './listeners.ts';
import type { ListenerAddress, ListenerConfig, ProtocolTraits } from './listeners.ts';
import { saslProblems } from './sasl-checks.ts';
import { parseVoters } from './voters.ts';
import type { Voter } from './voters.ts';

export type Report = (severity: 'error' | 'warning', key: string, message: string) => void;

export function checkTogether(
  config: BrokerConfig,
  listenerEntries: ReadonlyMap<string, string>,
  report: Report,
): { readonly listeners: readonly ListenerConfig[]; readonly voters: readonly Voter[] } {
  if (config['broker.id'] >= 0 && config['broker.id'] !== config['node.id']) {
    report(
      'error',
      'broker.id',
      `broker.id=${config['broker.id']} and node.id=${config['node.id']} are different: broker.id is the former name of node.id, so set only one of them`,
    );
  }
  const invalidLimit = (['log.retention.ms', 'log.roll.ms'] as const).find(
    (key) => config[key] === 0 || config[key] < -1,
  );
  if (invalidLimit !== undefined)
    report(
      'error',
      invalidLimit,
      `${invalidLimit}=${config[invalidLimit]}: must be at least 1${invalidLimit === 'log.retention.ms' ? ', or -1 for no limit' : ''}`,
    );
  if (config['log.dirs'].length > 1)
    report(
      'error',
      'log.dirs',
      `log.dirs lists ${config['log.dirs'].length} folders: this version supports only one data folder`,
    );
  if (config['group.min.session.timeout.ms'] > config['group.max.session.timeout.ms']) {
    report(
      'error',
      'group.min.session.timeout.ms',
      'group.min.session.timeout.ms is greater than group.max.session.timeout.ms',
    );
  }
  for (const { key, reason } of groupProblems(config)) report('error', key, reason);
  if (config['replica.fetch.wait.max.ms'] > config['replica.lag.time.max.ms']) {
    report(
      'error',
      'replica.fetch.wait.max.ms',
      'replica.fetch.wait.max.ms is greater than replica.lag.time.max.ms: idle followers would leave the ISR',
    );
  }
  if (config['message.max.bytes'] > config['socket.request.max.bytes']) {
    report(
      'warning',
      'message.max.bytes',
      'message.max.bytes is greater than socket.request.max.bytes: the broker cannot receive the largest batches',
    );
  }
  const { listeners, problems } = resolveListeners({
    listeners: config.listeners,
    advertised: config['advertised.listeners'],
    protocolMap: config['listener.security.protocol.map'],
    controllerNames: config['controller.listener.names'],
  });
  for (const { key, reason } of problems) report('error', key, `${key}: ${reason}`);
  for (const { key, reason, isWarning } of saslProblems(config, listenerEntries, listeners))
    report(isWarning ? 'warning' : 'error', key, reason);
  return { listeners, voters: checkVoters(config, report) };
}

function checkVoters(config: BrokerConfig, report: Report): readonly Voter[] {
  const voters = parseVoters(config['controller.quorum.voters']);
  if (typeof voters === 'string') {
    report('error', 'controller.quorum.voters', `controller.quorum.voters: ${voters}`);
    return [];
  }
  const roles = config['process.roles'];
  if (voters.length === 0 && config['controller.quorum.bootstrap.servers'].length > 1) {
    report(
      'error',
      'controller.quorum.bootstrap.servers',
      'controller.quorum.bootstrap.servers lists several servers: list the voters with controller.quorum.voters=ID@HOST:PORT,... instead, with the ports of their WS listeners',
    );
  }
  if (!roles.includes('broker') && voters.length === 0) {
    report(
      'error',
      'process.roles',
      'process.roles=controller needs controller.quorum.voters: a quorum without brokers has nothing to control',
    );
  }
  const isNamed = voters.some(({ id }) => id === config['node.id']);
  if (voters.length > 0 && roles.includes('controller') && !isNamed) {
    report(
      'error',
      'controller.quorum.voters',
      `controller.quorum.voters does not contain this node (node.id=${config['node.id']}): add it, or set process.roles=broker for a node without a vote`,
    );
  }
  if (!roles.includes('controller') && (isNamed || voters.length === 0)) {
    report(
      'error',
      'process.roles',
      isNamed
        ? `controller.quorum.voters contains this node (node.id=${config['node.id']}): set process.roles=broker,controller`
        : 'process.roles=broker needs controller.quorum.voters: without voters there is no controller',
    );
  }
  const own = voters.find(({ id }) => id === config['node.id']);
  const wrong = voters.length > 1 ? nonPeerListenerAt(config, own?.port) : undefined;
  if (wrong !== undefined) {
    report(
      'error',
      'controller.quorum.voters',
      `controller.quorum.voters has port ${own!.port} for this node, which is the port of its ${wrong} listener: brokers connect to each other through their WS listeners${wsPortHint(config)}`,
    );
  }
  if (voters.length > 0 && voters.length % 2 === 0) {
    report(
      'error',
      'controller.quorum.voters',
      `controller.quorum.voters lists ${voters.length} voters: this tolerates no more failures than ${voters.length - 1}, and a network partition into equal halves leaves no majority; use an odd number`,
    );
  }
  return voters;
}

/** The name of the listener at this port, if other brokers cannot connect to it. */
function nonPeerListenerAt(config: BrokerConfig, port: number | undefined): string | undefined {
  const found = listenersOf(config).find((it) => it.port === port && port !== 0);
  return found === undefined || isWebSocket(config, found.name) ? undefined : found.name;
}

function wsPortHint(config: BrokerConfig): string {
  const found = listenersOf(config).find((it) => isWebSocket(config, it.name));
  return found === undefined ? '' : ` (port ${found.port} here)`;
}

const listenersOf = ({ listeners }: BrokerConfig): readonly ListenerAddress[] =>
  listeners.map(parseListener).filter((it) => it !== undefined);

function isWebSocket(config: BrokerConfig, name: string): boolean {
  const map = parseProtocolMap(config['listener.security.protocol.map']);
  const protocol = (typeof map === 'string' ? undefined : map.get(name)) ?? name;
  const { [protocol]: traits }: Readonly<Record<string, ProtocolTraits | undefined>> =
    LISTENER_PROTOCOLS;
  return traits?.transport === 'websocket';
}
