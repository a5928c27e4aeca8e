/** A setting about security is honoured or refused. This module finds those that a server could not honour. */
import { LISTENER_PROTOCOLS, formatListener, keyBehind } from '../config/index.ts';
import type { ParsedBrokerConfig } from '../config/index.ts';
import { ROOMS_ONLY, roomPeersListenerOf, type ServerConfig } from './plan.ts';

const NOT_IN_DURABLE_OBJECT: readonly (readonly [prefix: string, reason: string])[] = [
  ['ssl.', 'Cloudflare ends TLS before the request arrives'],
  ['odradek.http.', "the application's routes decide which host names reach it"],
  ['odradek.peer.', 'it accepts no other brokers'],
  ['odradek.schema.', 'it serves no console'],
  ['odradek.gateway.', 'it is not a gateway'],
  ['odradek.files.', 'it keeps files in its option `bucket`'],
  [ROOMS_ONLY, 'it has no rooms'],
];

/** Reasons why a broker in a Durable Object must not start with this configuration. */
export function unhonouredInDurableObject(parsed: ParsedBrokerConfig): readonly string[] {
  const { listeners } = parsed;
  const isSecured = listeners.some(({ protocol }) => protocol !== 'PLAINTEXT' && protocol !== 'WS');
  if (isSecured && (listeners.length > 1 || listeners[0]!.protocol !== 'SASL_WS'))
    return [
      `listeners=${listeners.map(formatListener).join()}: a Durable Object has one listener, and Cloudflare ends TLS before it. For a login, set listeners=SASL_WS://:443`,
    ];
  const keys = givenKeys(parsed).flatMap((key) =>
    NOT_IN_DURABLE_OBJECT.filter(([prefix]) => key.startsWith(prefix)).map(
      ([, reason]) => `${key} cannot apply to a Durable Object, because ${reason}`,
    ),
  );
  return [...keys, ...unusedSecurity(parsed)];
}

/** Settings that seem to demand a login or a certificate, although no listener asks for one. */
export function unusedSecurity(parsed: ServerConfig): readonly string[] {
  const forPeers = parsed.hasApp ? roomPeersListenerOf(parsed) : undefined;
  const listeners = parsed.listeners.concat(forPeers ?? []);
  const traits = listeners.map(({ protocol }) => LISTENER_PROTOCOLS[protocol]);
  const given = givenKeys(parsed);
  const login = given.find(
    (key) => LOGIN_KEYS.includes(key) && !(parsed.hasApp && key === TOKEN_KEYS),
  );
  const problems: string[] = [];
  if (login !== undefined && !traits.some(({ isSasl }) => isSasl))
    problems.push(
      `${login} is set, but no listener asks for a login: use a protocol such as SASL_WS in listeners`,
    );
  const wantsCertificates = parsed.config['ssl.client.auth'] !== 'none';
  if (wantsCertificates && !traits.some(({ isEncrypted }) => isEncrypted))
    problems.push(
      'ssl.client.auth is set, but no listener asks for a certificate: use a protocol such as SSL in listeners',
    );
  const ofPeers = given.find((key) => key.startsWith('odradek.rooms.peers.'));
  if (ofPeers !== undefined && forPeers === undefined)
    problems.push(`${ofPeers} is set, but sharing rooms needs an app and odradek.rooms.peers.port`);
  const names = new Set(listeners.map(({ name }) => name.toLowerCase()));
  for (const name of parsed.config['controller.listener.names']) names.add(name.toLowerCase());
  for (const key of parsed.listenerEntries.keys())
    if (!names.has(key.split('.')[2]!))
      problems.push(`${key} names no listener: use one of ${[...names].join(', ')}`);
  return problems;
}

/** Rooms verify the tokens of pages with these keys, on any listener. */
const TOKEN_KEYS = 'sasl.oauthbearer.jwks.endpoint.url';
const LOGIN_KEYS = [
  'sasl.enabled.mechanisms',
  'sasl.jaas.config',
  TOKEN_KEYS,
  'odradek.gateway.forward.logins',
];

/** Without the prefixes of listeners. */
const givenKeys = ({ layers, listenerEntries }: ParsedBrokerConfig): readonly string[] =>
  [...layers.given, ...listenerEntries].flatMap(([key, value]) =>
    value === '' || value === 'false' ? [] : (keyBehind(key) ?? []),
  );
