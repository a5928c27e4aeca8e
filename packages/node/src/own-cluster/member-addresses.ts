/**
 * Without TLS, brokers have no credentials. If pages use the listener for brokers, too, only the address of a connection tells a
 * broker from a user. Brokers of earlier releases pass this test as they are.
 */
import { lookup } from 'node:dns/promises';
import { BlockList, isIPv6 } from 'node:net';
import { configOfListener, type Broker } from '@odradek/broker';
import type { Entrance, ServerConfig } from '@odradek/broker/entrances';
import type { Clock } from '@odradek/ports';
import { isLoopback } from '@odradek/transport/websocket';

/** Strangers cannot cause more lookups than one for each host in this time. */
const LOOKUP_KEPT_MS = 1000;

/** Resolves with a reason if no other member of the cluster has this address. Never rejects. */
export type MemberCheck = (address: string) => Promise<string | undefined>;

const NO_MEMBER =
  'no other broker of this cluster is known at its address, and without TLS a listener that also serves pages accepts only those. For a new broker, or one behind NAT, give the pages a WebSocket listener of their own (docs/operating/security.md)';

/** Undefined if the listener for brokers has TLS, is not meant for pages, or gives everybody all data anyway. */
export function memberCheckOf(
  parsed: ServerConfig,
  entrances: readonly Entrance[],
  broker: Pick<Broker, 'image' | 'nodeId'>,
  clock: Clock,
): MemberCheck | undefined {
  const listener = entrances.find(({ name }) => name === 'peer')?.listener;
  if (listener?.protocol !== 'WS' || isLoopback(listener.host)) return undefined;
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
  return async (address) => {
    const registered = [...broker.image.brokers].flatMap(([id, { listeners }]) =>
      listeners.map(({ host }) => ({ id, host })),
    );
    const others = [...parsed.voters, ...registered].filter(({ id }) => id !== broker.nodeId);
    // The name of a broker that is down may be slow to resolve, and must not hold up the others.
    const matches = Array.from(new Set(others.map(({ host }) => host)), async (host) =>
      (await addressesOf(host)).check(address, familyOf(address)) ? undefined : Promise.reject(),
    );
    return Promise.any(matches).catch(() => NO_MEMBER);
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
