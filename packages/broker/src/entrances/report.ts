/** Says who can reach what without a login, for the start of a server and for `odradek doctor`. */
import { LISTENER_PROTOCOLS, configOfListener, formatListener } from '../config/index.ts';
import type { ParsedBrokerConfig } from '../config/index.ts';
import { isLoopbackHost } from '../security/host.ts';
import { ANONYMOUS, formatPrincipal, parseSuperUsers } from '../security/principal.ts';
import {
  ROOMS_ONLY,
  admitsAnonymous,
  entrancesOf,
  isDevConsole,
  ruleOf,
  type Entrance,
} from './plan.ts';
import type { EntranceName, ServerKind } from './table.ts';

/** An address that shows data without a login. */
export interface Opening {
  /** For example "WS://127.0.0.1:9094". */
  readonly address: string;
  /** Whether only this machine can connect. */
  readonly isLocal: boolean;
  readonly entrances: readonly EntranceName[];
}

export interface Exposure {
  readonly message: string;
  readonly advice: string;
}

export const OPEN_LISTENERS_ADVICE =
  'use SASL_SSL listeners, or listen only on 127.0.0.1 (docs/operating/security.md)';

export function openingsOf(parsed: ParsedBrokerConfig, server: ServerKind): readonly Opening[] {
  const openings = new Map<string, Opening>();
  for (const entrance of entrancesOf(parsed, server)) {
    if (ruleOf(entrance).right === 'none' || !admitsAnonymous(entrance, parsed)) continue;
    const address = addressOf(entrance);
    const entrances = [...(openings.get(address)?.entrances ?? []), entrance.name];
    openings.set(address, { address, isLocal: isLoopbackHost(entrance.listener.host), entrances });
  }
  return [...openings.values()];
}

/** One line for this machine and one for others, such as "this machine reaches Kafka, /kafka, /metrics". */
export function describeOpenings(openings: readonly Opening[]): readonly string[] {
  return [true, false].flatMap((isLocal) => {
    const names = openings.flatMap((it) => (it.isLocal === isLocal ? it.entrances : []));
    const titles = [...new Set(names)].map((name) => ruleOf({ name }).title).join(', ');
    return titles === '' ? [] : [`${isLocal ? 'this' : 'every'} machine reaches ${titles}`];
  });
}

/** The openings that deserve a warning. */
export function exposuresOf(parsed: ParsedBrokerConfig, server: ServerKind): readonly Exposure[] {
  const openings = openingsOf(parsed, server);
  const remote = openings.filter(({ isLocal }) => !isLocal).map(({ address }) => address);
  const peer = openings.find(({ entrances }) => entrances.includes('peer'));
  const isSuperUser = parseSuperUsers(parsed.config['super.users']).has(formatPrincipal(ANONYMOUS));
  const data = isSuperUser
    ? 'all data, because User:ANONYMOUS is a super user'
    : 'all data that no ACL protects';
  const exposures: Exposure[] = [];
  if (remote.length > 0)
    exposures.push({
      message: `anyone who can connect to ${remote.join(' or ')} may read, change and delete ${data}`,
      advice: OPEN_LISTENERS_ADVICE,
    });
  if (peer !== undefined && (!peer.isLocal || isSecured(parsed)))
    exposures.push({
      message: `any program that can connect to ${peer.address} may join as a broker, to which no ACL applies`,
      advice: 'use WSS for the listener for brokers (docs/operating/security.md)',
    });
  return exposures;
}

/** How the users of an app could get at records without its rules. */
export function waysAroundRules(parsed: ParsedBrokerConfig, server: ServerKind): readonly string[] {
  const entrances = entrancesOf({ ...parsed, hasApp: true }, server);
  const hasAcls = parsed.config['authorizer.class.name'] !== null;
  return entrances.flatMap((entrance) => {
    const { name, listener } = entrance;
    const address = formatListener(listener);
    const isOpen = admitsAnonymous(entrance, parsed);
    const sharesPort = entrances.some((it) => it.name === 'rooms' && it.listener === listener);
    if (name === 'peer' && isOpen && sharesPort)
      return `${address} also accepts brokers without a login: let your proxy pass on only /bus, or use WSS`;
    if (hasAcls || (name !== 'kafka' && name !== 'kafkaOverWebSocket')) return [];
    if (name === 'kafkaOverWebSocket' && isOpen && !isDevConsole(listener))
      return `whoever reaches ${address} can read and write all rooms at /kafka: keep it away from the app's users, or remove ${ROOMS_ONLY}=false`;
    const own = configOfListener(parsed.config, parsed.listenerEntries, listener.name);
    const takesTokens =
      LISTENER_PROTOCOLS[listener.protocol].isSasl &&
      own['sasl.enabled.mechanisms'].includes('OAUTHBEARER');
    return takesTokens
      ? `a page's token is also a login at ${address}, where it can read and write all rooms unless ACLs exist: set authorizer.class.name`
      : [];
  });
}

/** What earlier versions let in with this configuration, and what to set now. docs/operating/upgrading.md says the same. */
export function restrictionsOf(parsed: ParsedBrokerConfig, server: ServerKind): readonly string[] {
  const { config } = parsed;
  const entrances = entrancesOf(parsed, server);
  const http = entrances.filter(({ name }) => name === 'metrics').map(({ listener }) => listener);
  const peer = entrances.find(({ name }) => name === 'peer')?.listener;
  const hasAuthorizer = config['authorizer.class.name'] !== null;
  const lines: string[] = [];
  for (const listener of http) {
    const { isSasl, isEncrypted } = LISTENER_PROTOCOLS[listener.protocol];
    const address = formatListener(listener);
    if (isSasl || hasAuthorizer)
      lines.push(
        `/metrics on ${address} needs ${isSasl ? 'a login in the header Authorization, and with ACLs ' : ''}the right DESCRIBE on the cluster`,
      );
    if (!isEncrypted && !isLoopbackHost(listener.host))
      lines.push(
        `the console and /metrics on ${address} answer only to IP addresses and the broker's own names: add other names to odradek.http.allowed.hosts`,
      );
    if (peer?.protocol === 'WS' && listener.protocol === 'WS' && listener !== peer)
      lines.push(
        `${address} accepts no brokers: give them the port of ${formatListener(peer)} in controller.quorum.voters`,
      );
  }
  const isReachable = parsed.listeners.some(({ host }) => !isLoopbackHost(host));
  if (server === 'broker' && isReachable && !hasAuthorizer)
    lines.push(
      'other machines can create the first ACL only with a login, and links only as a super user: set super.users, or authorizer.class.name',
    );
  return lines;
}

export const isSecured = ({ config, listeners }: ParsedBrokerConfig): boolean =>
  config['authorizer.class.name'] !== null ||
  listeners.some(({ protocol }) => protocol !== 'PLAINTEXT' && protocol !== 'WS');

function addressOf(entrance: Entrance): string {
  const { listener, port } = entrance;
  const { title, transport } = ruleOf(entrance);
  const isListeners = transport !== 'port' || entrance.name === 'kafka';
  return formatListener({ ...listener, port, name: isListeners ? listener.name : title });
}
