import { parseBrokerConfig } from '@odradek/broker';
import { expect, it } from 'vitest';
import { acceptsTokensOfPages, checkedPeerListener } from './peer-listener.ts';

const parse = (settings: Readonly<Record<string, string>>) =>
  parseBrokerConfig(
    Object.entries(settings).map(([key, value]) => ({ key, value, origin: 'the test' })),
  );

it('a cluster does not guess which of two open listeners is the one for brokers', () => {
  const settings = {
    'node.id': '1',
    listeners: 'PAGES://:9094,BROKERS://:9095',
    'listener.security.protocol.map': 'PAGES:WS,BROKERS:WS',
  };
  const withPort = (port: number) =>
    parse({ ...settings, 'controller.quorum.voters': `1@a:${port},2@b:${port},3@c:${port}` });
  expect(checkedPeerListener(withPort(9095))?.name).toBe('BROKERS');
  expect(() => checkedPeerListener(withPort(443))).toThrow('can accept brokers: name its port');
});

it('brokers in pages may use a token only on an encrypted listener with OAUTHBEARER', () => {
  const accepting = (['WS', 'WSS', 'SASL_WS', 'SASL_WSS'] as const).filter((protocol) =>
    acceptsTokensOfPages({ protocol }, ['PLAIN', 'OAUTHBEARER']),
  );
  expect(accepting).toEqual(['SASL_WSS']);
  expect(acceptsTokensOfPages({ protocol: 'SASL_WSS' }, ['PLAIN'])).toBe(false);
});

it('a cluster whose brokers would have to log in does not start', () => {
  const parsed = parse({
    'node.id': '1',
    listeners: 'SASL_WS://:9095',
    'controller.quorum.voters': '1@a:9095,2@b:9095,3@c:9095',
  });
  expect(() => checkedPeerListener(parsed)).toThrow('Use SASL_WSS, or add a WSS listener');
});

it('a cluster that asks for TLS between brokers does not start without it', () => {
  const peerWith = (name: string, port: number) =>
    checkedPeerListener(
      parse({
        'node.id': '1',
        listeners: 'PLAINTEXT://:9092,SSL://:9093,WS://:9094,WSS://:9095',
        'inter.broker.listener.name': name,
        'controller.quorum.voters': `1@a:${port},2@b:${port},3@c:${port}`,
      }),
    );
  expect(() => peerWith('ssl', 9094)).toThrow('asks for TLS between brokers');
  expect(peerWith('SSL', 9095)?.protocol).toBe('WSS');
  expect(peerWith('PLAINTEXT', 9094)?.protocol).toBe('WS');
});
