/**
 * Parses the address of a server's WebSocket listener: "wss://events.example.org:9094",
 * "wss://events.example.org/kafka" or "127.0.0.1:9094".
 */
import type { Endpoint } from '@odradek/ports';
import { withoutQuery } from '@odradek/ports/errors';

export interface UpstreamAddress {
  readonly bootstrap: readonly Endpoint[];
  /** Undefined if the protocol of the page decides. */
  readonly secure?: boolean;
  readonly path?: string;
}

const PORTS: Readonly<Record<string, number>> = { 'ws:': 80, 'wss:': 443 };

/** The protocol and path of the first address apply to all, because brokers advertise their addresses without them. */
export function parseUpstream(upstream: string | readonly string[]): UpstreamAddress {
  const urls = [upstream].flat().map(urlOf);
  const first = urls[0];
  if (first === undefined) throw new RangeError('`upstream` has no address');
  return {
    bootstrap: urls.map(({ hostname, port, protocol }) => ({
      host: hostname.replace(/^\[(.*)\]$/, '$1'),
      port: port === '' ? PORTS[protocol]! : Number(port),
    })),
    secure: first.protocol === 'wss:',
    ...(first.pathname !== '/' && { path: first.pathname }),
  };
}

function urlOf(address: string): URL {
  const hasProtocol = /^wss?:\/\//.test(address);
  const protocol = origin.startsWith('https:') ? 'wss' : 'ws';
  const text = hasProtocol ? address : `${protocol}://${address}`;
  if (URL.canParse?.(text) === false || (!hasProtocol && address.includes('://')))
    throw new RangeError(
      `${JSON.stringify(withoutQuery(address))} is not an address of a server: use wss://host:port or host:port`,
    );
  return new URL(text);
}
