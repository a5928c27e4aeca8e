import { describe, expect, it } from 'vitest';
import { openListenersIn } from './open-listeners.ts';

const open = (config: Readonly<Record<string, string>>): readonly string[] =>
  openListenersIn(Object.entries(config).map(([key, value]) => ({ key, value, origin: 'test' })));

describe('listeners without authentication', () => {
  it.each([
    [{}, []],
    [{ listeners: 'PLAINTEXT://localhost:1,WS://127.0.0.2:2,SSL://[::1]:3' }, []],
    [{ listeners: 'SASL_SSL://:1,SASL_PLAINTEXT://0.0.0.0:2,SASL_WSS://:3' }, []],
    [{ listeners: 'PLAINTEXT://:1,WS://127.0.0.1:2' }, ['PLAINTEXT://:1']],
    [{ listeners: 'WSS://10.0.0.7:1' }, ['WSS://10.0.0.7:1']],
    [{ listeners: 'SSL://:1', 'ssl.client.auth': 'required' }, []],
    [{ listeners: 'SSL://:1', 'ssl.client.auth': 'requested' }, ['SSL://:1']],
    [{ listeners: 'SSL://:1', 'listener.name.ssl.ssl.client.auth': 'required' }, []],
    [
      { listeners: 'OUT://:1,IN://:2', 'listener.security.protocol.map': 'OUT:SASL_SSL,IN:SSL' },
      ['IN://:2'],
    ],
    [
      { listeners: 'PLAINTEXT://:1', 'amqp.port': '2', 'zookeeper.port': '3' },
      ['PLAINTEXT://:1', 'AMQP://:2', 'ZooKeeper://:3'],
    ],
  ])('in %j are %j', (config, expected) => {
    expect(open(config)).toEqual(expected);
  });
});
