/** Parses the addresses of brokers: host:port, or the URL of a WebSocket. */
import type { Endpoint } from '@odradek/ports';
import { withoutQuery } from '@odradek/ports/errors';
import { UsageError } from '../host/world.ts';
import type { Link } from '../host/world.ts';

export interface BrokerAddresses {
  readonly link: Link;
  readonly endpoints: readonly Endpoint[];
}

const PORT_DEFAULT = 9092;
const PORT_MAX = 65_535;
const WEBSOCKET_PATH = '/kafka';
const PORTS = { 'ws:': 9094, 'wss:': 443 } as const;

export function parseBrokers(text: string): BrokerAddresses {
  // A list that a script has joined may end with a comma.
  const parts = text.split(',').map((part) => part.trim());
  const parsed = parts.filter((part, at) => part !== '' || at === 0).map(parseOne);
  const [first] = parsed;
  const links = new Set(parsed.map(({ link }) => JSON.stringify(link)));
  if (first === undefined || links.size > 1)
    throw new UsageError(
      `${text}: use TCP for all brokers, or WebSocket with the same path for all`,
    );
  return { link: first.link, endpoints: parsed.map(({ endpoint }) => endpoint) };
}

function parseOne(text: string): { readonly link: Link; readonly endpoint: Endpoint } {
  if (/^wss?:\/\//i.test(text)) return parseUrl(text);
  // The configuration key `listeners` has this prefix.
  const address = text.replace(/^PLAINTEXT:\/\//i, '');
  const match = /^(?:\[([0-9A-Fa-f:.%]+)\]|([^:/[\]]+))(?::(\d{1,5}))?$/.exec(address);
  const port = Number(match?.[3] ?? PORT_DEFAULT);
  if (match === null || port > PORT_MAX)
    throw new UsageError(
      `${JSON.stringify(withoutQuery(text))} is not a broker address. Use host:port or ws://host:port/kafka`,
    );
  return { link: { kind: 'tcp' }, endpoint: { host: match[1] ?? match[2] ?? '', port } };
}

function parseUrl(text: string): { readonly link: Link; readonly endpoint: Endpoint } {
  let url: URL;
  try {
    url = new URL(text);
  } catch {
    throw new UsageError(
      `${JSON.stringify(withoutQuery(text))} is not a WebSocket address. Use ws://host:port/kafka`,
    );
  }
  const secure = url.protocol === 'wss:';
  // URL omits the default port of a protocol, so ws://host:80 has an empty `port`, too.
  const written = /^wss?:\/\/(?:\[[^\]]*\]|[^/:]*):(\d+)/i.exec(text)?.[1];
  const port = Number(written ?? PORTS[secure ? 'wss:' : 'ws:']);
  const path = url.pathname === '/' ? WEBSOCKET_PATH : url.pathname;
  return {
    link: { kind: 'websocket', path, secure },
    endpoint: { host: url.hostname.replace(/^\[|\]$/g, ''), port },
  };
}
