import { expect, it } from 'vitest';
import { parseBrokerConfig } from '../config/index.ts';
import { ROOMS_ONLY, entrancesOf, type ServerConfig } from './plan.ts';
import { waysAroundRules } from './report.ts';

const IN_CLUSTER = {
  'controller.quorum.voters': '1@127.0.0.1:1,2@127.0.0.2:1,3@127.0.0.3:1',
  listeners: 'WS://127.0.0.1:1,OTHER://127.0.0.1:2',
  'listener.security.protocol.map': 'OTHER:WS',
};
const TOKENS = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:1',
  'sasl.enabled.mechanisms': 'OAUTHBEARER',
  'sasl.oauthbearer.jwks.endpoint.url': 'file:///keys.json',
};

function withApp(config: Readonly<Record<string, string>>): ServerConfig {
  const entries = Object.entries({ [ROOMS_ONLY]: 'true', ...config });
  const parsed = parseBrokerConfig(entries.map(([key, value]) => ({ key, value, origin: 'test' })));
  expect(parsed.problems.filter(({ severity }) => severity === 'error')).toEqual([]);
  return { ...parsed, hasApp: true };
}

const namesAt = (config: Readonly<Record<string, string>>, listener: string): string =>
  entrancesOf(withApp(config), 'broker')
    .flatMap((it) => (it.listener.name === listener ? it.name : []))
    .join();

it('offers the pages of an app only rooms, even with AMQP', () => {
  expect(namesAt({ 'amqp.port': '5672' }, 'WS')).toBe('rooms,streams,roomsOverHttp,backend,health');
  expect(waysAroundRules(withApp({}), 'broker')).toEqual([]);
});

it('keeps pages from the listener for brokers if they have their own', () => {
  expect(namesAt(IN_CLUSTER, 'WS')).toBe('peer,peerClient,peerTicket,health');
  expect(namesAt(IN_CLUSTER, 'OTHER')).toBe('rooms,streams,roomsOverHttp,backend,health');
  expect(waysAroundRules(withApp(IN_CLUSTER), 'broker')).toEqual([]);
});

it('does not send pages to the listener for the console', () => {
  const config = { ...IN_CLUSTER, [`listener.name.other.${ROOMS_ONLY}`]: 'false' };
  expect(namesAt(config, 'WS')).toContain('rooms');
  expect(namesAt(config, 'OTHER')).toContain('console');
  expect(waysAroundRules(withApp(config), 'broker')).toEqual([
    expect.stringContaining('OTHER://127.0.0.1:2 can read and write all rooms'),
    expect.stringContaining('WS://127.0.0.1:1 also accepts brokers'),
  ]);
});

it("warns if a page's token is a login without ACLs", () => {
  expect(waysAroundRules(withApp(TOKENS), 'broker')).toEqual([expect.stringContaining('token')]);
  const acls = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  };
  expect(waysAroundRules(withApp({ ...TOKENS, ...acls }), 'broker')).toEqual([]);
});
