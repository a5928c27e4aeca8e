/**
 * If pages use the listener for brokers, too, and that has no TLS, a joining broker has to show a ticket. Its address would prove
 * too little, because a proxy on a broker's machine has the same one. Only brokers of earlier releases are known by their addresses.
 */
import { lookup } from 'node:dns/promises';
import type { IncomingHttpHeaders } from 'node:http';
import { BlockList, isIPv6 } from 'node:net';
import { configOfListener, type Broker, type ListenerConfig } from '@odradek/broker';
import type { Entrance, ServerConfig } from '@odradek/broker/entrances';
import type { Clock, Dial, Endpoint } from '@odradek/ports';
import { isLoopback } from '@odradek/transport/websocket';
import { isTicket, type Tickets } from './tickets.ts';

/** Strangers cannot cause more lookups than one for each host in this time. */
const LOOKUP_KEPT_MS = 1000;
/** Its value has the form of a query string. In the URL, tickets would reach the logs. */
const TICKET_HEADER = 'odradek-member';

/** Resolves with a reason unless the request comes from another member of the cluster. Never rejects. */
export type MemberCheck = (
  address: string,
  headers: IncomingHttpHeaders,
) => Promise<string | undefined>;

interface Member extends Endpoint {
  readonly id: number;
  /** That of its listener. Undefined for an entry of `controller.quorum.voters`, which names the listener for brokers. */
  readonly name?: string;
}

const NO_MEMBER =
  'no other broker of this cluster confirms that the connection is its own, and without TLS a listener that also serves pages accepts no other. For a new broker, give the pages a WebSocket listener of their own (docs/operating/security.md)';

export interface MemberDialOptions {
  readonly parsed: ServerConfig;
  readonly peerListener: ListenerConfig | undefined;
  readonly tickets: Tickets;
  /** They open before the first connection. */
  readonly listeners: readonly { readonly config: ListenerConfig; readonly advertised: Endpoint }[];
  readonly dialPeer: (path?: string, headers?: Record<string, string>) => Dial;
}

/** Without TLS, each connection has a ticket. */
export function dialAsMember({
  parsed,
  peerListener,
  tickets,
  listeners,
  dialPeer,
}: MemberDialOptions): Dial {
  if (peerListener?.protocol !== 'WS') return dialPeer();
  const nodeId = parsed.config['node.id'];
  return (endpoint, signal) => {
    const port = listeners.find(({ config }) => config === peerListener)?.advertised.port ?? 0;
    const query = `node=${nodeId}&port=${port}&ticket=${tickets.issue({ nodeId })}`;
    return dialPeer(undefined, { [TICKET_HEADER]: query })(endpoint, signal);
  };
}

/** Undefined if the listener for brokers has TLS, is not meant for pages, or gives everybody all data anyway. */
export function memberCheckOf(
  parsed: ServerConfig,
  entrances: readonly Entrance[],
  broker: Pick<Broker, 'image' | 'nodeId'>,
  tickets: Tickets,
  clock: Clock,
): MemberCheck | undefined {
  const listener = entrances.find(({ name }) => name === 'peer')?.listener;
  if (listener?.protocol !== 'WS') return undefined;
  const config = configOfListener(parsed.config, parsed.listenerEntries, listener.name);
  if (config['odradek.peer.allowed.origins'].length > 0) return undefined;
  const listenersOf = (entrance: Entrance['name']): Entrance['listener'][] =>
    entrances.filter(({ name }) => name === entrance).map((it) => it.listener);
  const withKafka = listenersOf('kafkaOverWebSocket');
  if (withKafka.includes(listener) && config['authorizer.class.name'] === null) return undefined;
  const servesKafkaToPages =
    withKafka.length === 1 &&
    withKafka[0] === listener &&
    parsed.layers.given.has('odradek.websocket.allowed.origins') &&
    config['odradek.websocket.allowed.origins'].length > 0;
  if (!listenersOf('rooms').includes(listener) && !servesKafkaToPages) return undefined;

  const addressesOf = cachedLookup(clock);
  const otherMembers = (): Member[] => {
    const registered = [...broker.image.brokers].flatMap(([id, { listeners }]) =>
      listeners.map(({ name, host, port }) => ({ id, name, host, port })),
    );
    return [...parsed.voters, ...registered].filter(({ id }) => id !== broker.nodeId);
  };

  const isAt = async ({ host }: Member, address: string): Promise<boolean> =>
    (await addressesOf(host)).check(address, familyOf(address));

  /** A stranger must not choose the server that confirms the ticket. */
  const issuerOf = async (
    nodeId: number,
    port: number,
    address: string,
  ): Promise<Endpoint | undefined> => {
    const listeners = otherMembers().filter(({ id }) => id === nodeId);
    const known = listeners.find((it) => it.name === undefined || it.port === port);
    if (known !== undefined) return known;
    // A cluster on loopback addresses lies on one machine, so it can take a new broker.
    if (isLoopback(listener.host)) return { host: listener.host, port };
    // A broker that is no voter may come back on another port.
    const former = listeners.find(({ name }) => name === listener.name);
    return former && (await isAt(former, address)) ? { host: former.host, port } : undefined;
  };

  const hasIssued = async (
    query: URLSearchParams,
    ticket: string,
    address: string,
  ): Promise<boolean> => {
    const nodeId = Number(query.get('node'));
    const issuer = await issuerOf(nodeId, Number(query.get('port')), address);
    if (issuer === undefined) return false;
    const subject = (await tickets.redeemAt(issuer, ticket)) as { readonly nodeId?: number };
    return subject.nodeId === nodeId;
  };

  const isEarlierReleaseAt = (address: string): Promise<boolean> => {
    const members = otherMembers().filter(
      ({ name }) => name === undefined || name === listener.name,
    );
    // The name of a broker that is down may be slow to resolve, and must not hold up the others.
    const matches = members.map(async (member) =>
      (await isAt(member, address)) && (await tickets.isEarlierReleaseAt(member))
        ? true
        : Promise.reject(),
    );
    return Promise.any(matches);
  };

  return async (address, headers) => {
    const query = new URLSearchParams(String(headers[TICKET_HEADER] ?? ''));
    const ticket = query.get('ticket');
    const proof = isTicket(ticket)
      ? hasIssued(query, ticket, address)
      : isEarlierReleaseAt(address);
    return (await proof.catch(() => false)) ? undefined : NO_MEMBER;
  };
}

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIPv6(address) ? 'ipv6' : 'ipv4');

function cachedLookup(clock: Clock): (host: string) => Promise<BlockList> {
  const known = new Map<string, { readonly addresses: Promise<BlockList>; endMs: number }>();
  return (host) => {
    for (const [name, { endMs }] of known) if (endMs < clock.monotonicMs()) known.delete(name);
    if (!known.has(host)) {
      const addresses = sourcesOf(host).finally(() => {
        known.get(host)!.endMs = clock.monotonicMs() + LOOKUP_KEPT_MS;
      });
      known.set(host, { addresses, endMs: Infinity });
    }
    return known.get(host)!.addresses;
  };
}

/** A broker at any loopback address connects from the first one. */
async function sourcesOf(host: string): Promise<BlockList> {
  const found = (await lookup(host, { all: true })).map(({ address }) => address);
  const sources = new BlockList();
  for (const address of found.some(isLoopback) ? [...found, '127.0.0.1', '::1'] : found)
    sources.addAddress(address, familyOf(address));
  return sources;
}
