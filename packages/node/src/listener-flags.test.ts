import { describe, expect, it } from 'vitest';
import type { ConfigEntry } from '@odradek/broker';
import { applyListenerFlags } from './listener-flags.ts';
import type { ListenerFlags } from './listener-flags.ts';

const entry = (key: string, value: string): ConfigEntry => ({ key, value, origin: 'file' });
const listeners = (flags: ListenerFlags, ...entries: readonly ConfigEntry[]): string | undefined =>
  applyListenerFlags(entries, flags).findLast(({ key }) => key === 'listeners')?.value;

describe('flags for listeners', () => {
  it.each<[ListenerFlags, string]>([
    [{ port: 0 }, 'PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:9094'],
    [{ port: 1, httpPort: 2 }, 'PLAINTEXT://127.0.0.1:1,WS://127.0.0.1:2'],
    [{ host: '0.0.0.0' }, 'PLAINTEXT://0.0.0.0:9092,WS://0.0.0.0:9094'],
    [{ host: '::1', port: 1 }, 'PLAINTEXT://[::1]:1,WS://[::1]:9094'],
    [{ httpPort: false }, 'PLAINTEXT://127.0.0.1:9092'],
  ])('change the default listeners: %j', (flags, expected) => {
    expect(listeners(flags)).toBe(expected);
  });

  it('add no entry if no flag is set', () => {
    expect(applyListenerFlags([], {})).toEqual([]);
  });

  it('change only the first listener of their kind, by its protocol', () => {
    const written = [
      entry('listeners', 'INSIDE://:9092, OUTSIDE://:9093,CONTROLLER://:9095'),
      entry('listener.security.protocol.map', 'INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT'),
    ];
    expect(listeners({ port: 1 }, ...written)).toBe(
      'INSIDE://:1,OUTSIDE://:9093,CONTROLLER://:9095',
    );
  });

  it('add a listener if the configuration has none of its kind', () => {
    expect(listeners({ httpPort: 9094 }, entry('listeners', 'PLAINTEXT://:9092'))).toBe(
      'PLAINTEXT://:9092,WS://127.0.0.1:9094',
    );
  });

  it('change listeners with authentication if there are no others, and add none beside them', () => {
    const secured = entry('listeners', 'SASL_SSL://:9093,WSS://:9095');
    expect(listeners({ host: 'h', port: 1 }, secured)).toBe('SASL_SSL://h:1,WSS://h:9095');
    expect(listeners({ httpPort: false }, secured)).toBe('SASL_SSL://:9093');
    const mixed = entry('listeners', 'SSL://:9093,PLAINTEXT://localhost:9092');
    expect(listeners({ port: 1 }, mixed)).toBe('PLAINTEXT://localhost:1,SSL://:9093');
  });

  it('add a listener with the security of the strictest one', () => {
    const users = entry('listener.name.out.plain.sasl.jaas.config', 'users');
    const written = [
      entry('listeners', 'PLAINTEXT://localhost:1,OUT://:2'),
      entry('listener.security.protocol.map', 'OUT:SASL_PLAINTEXT'),
      users,
    ];
    expect(applyListenerFlags(written, { httpPort: 3 }).slice(written.length)).toMatchObject([
      { key: 'listener.name.sasl_ws.plain.sasl.jaas.config', value: 'users' },
      { key: 'listeners', value: 'PLAINTEXT://localhost:1,SASL_WS://127.0.0.1:3,OUT://:2' },
    ]);
    expect(listeners({ port: 1 }, entry('listeners', 'WS://:2,SASL_WSS://:3'))).toBe(
      'SASL_SSL://127.0.0.1:1,WS://:2,SASL_WSS://:3',
    );
  });

  it('add the listener for brokers without a login, and keep pages from it', () => {
    const written = [
      entry('listeners', 'SASL_PLAINTEXT://:1'),
      entry('controller.quorum.voters', '1@a:3,2@a:4,3@a:5'),
    ];
    expect(applyListenerFlags(written, { httpPort: 3 }).slice(written.length)).toMatchObject([
      { key: 'odradek.websocket.allowed.origins', value: '' },
      { key: 'listeners', value: 'SASL_PLAINTEXT://:1,WS://127.0.0.1:3' },
    ]);
  });

  it('leave invalid listeners unchanged, so that the configuration reports them', () => {
    expect(listeners({ port: 1 }, entry('listeners', 'nonsense'))).toBe('nonsense');
  });

  it('name the origin of the change', () => {
    expect(applyListenerFlags([], { host: 'h', httpPort: false }).at(-1)?.origin).toBe(
      '--host --no-http',
    );
  });
});
