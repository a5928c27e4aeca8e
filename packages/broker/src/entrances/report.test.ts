import { describe, expect, it } from 'vitest';
import { parseBrokerConfig, type ParsedBrokerConfig } from '../config/index.ts';
import { describeOpenings, exposuresOf, openingsOf, restrictionsOf } from './report.ts';
import { unusedSecurity } from './unhonoured.ts';

const parse = (settings: Readonly<Record<string, string>>): ParsedBrokerConfig =>
  parseBrokerConfig(
    Object.entries(settings).map(([key, value]) => ({ key, value, origin: 'test' })),
  );
const CLUSTER = { 'node.id': '1', 'controller.quorum.voters': '1@a:2,2@b:2,3@c:2' };

describe('what is reached without a login', () => {
  it.each([
    [{}, ['this machine reaches Kafka, /kafka, /metrics']],
    [{ listeners: 'SASL_SSL://:1,SASL_WS://:2', 'amqp.port': '3' }, []],
    [{ ...CLUSTER, listeners: 'SASL_SSL://:1,SASL_WSS://:2' }, []],
    [
      {
        ...CLUSTER,
        listeners: 'PLAINTEXT://localhost:1,WS://:2',
        'amqp.port': '3',
        'zookeeper.port': '4',
      },
      [
        'this machine reaches Kafka, AMQP, ZooKeeper',
        'every machine reaches /kafka, /amqp, /peer, /metrics',
      ],
    ],
  ])('with %j is %j', (settings, lines) => {
    expect(describeOpenings(openingsOf(parse(settings), 'broker'))).toEqual(lines);
  });

  it('deserves a warning if other machines reach it, or if it undoes a login', () => {
    const warnings = (settings: Readonly<Record<string, string>>): readonly string[] =>
      exposuresOf(parse(settings), 'broker').map((it) => it.message);
    expect(warnings({ ...CLUSTER, listeners: 'PLAINTEXT://localhost:1,WS://localhost:2' })).toEqual(
      [],
    );
    expect(warnings({ ...CLUSTER, listeners: 'SASL_SSL://:1,WS://localhost:2' })).toEqual([
      expect.stringContaining('WS://localhost:2 may join as a broker'),
    ]);
    expect(warnings({ listeners: 'PLAINTEXT://:1', 'super.users': 'User:ANONYMOUS' })).toEqual([
      expect.stringContaining('because User:ANONYMOUS is a super user'),
    ]);
  });
});

it('names the restrictions that concern a configuration, and what to set', () => {
  expect(restrictionsOf(parse({}), 'broker')).toEqual([]);
  expect(restrictionsOf(parse({ listeners: 'SASL_WS://:2' }), 'broker')).toEqual([
    expect.stringContaining('needs a login in the header Authorization'),
    expect.stringContaining('odradek.http.allowed.hosts'),
    expect.stringContaining('set super.users'),
  ]);
});

it('finds settings about security that no listener uses', () => {
  expect(unusedSecurity(parse({}))).toEqual([]);
  expect(
    unusedSecurity(
      parse({
        'sasl.enabled.mechanisms': 'PLAIN',
        'listener.name.sll.ssl.client.auth': 'required',
      }),
    ),
  ).toEqual([
    expect.stringContaining('no listener asks for a login'),
    expect.stringContaining('listener.name.sll.ssl.client.auth names no listener'),
  ]);
});
