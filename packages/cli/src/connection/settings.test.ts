import { describe, expect, it } from 'vitest';
import { resolveSettings } from './settings.ts';
import type { ConnectOptions } from './settings.ts';
import { createFakeWorld } from '../testing/fake-world.ts';

const FILE = '/home/ann/.config/odradek/command.properties';
const files = { [FILE]: '# mine\nbrokers = file:1\n\ntimeout=7\n' };

describe('a setting', () => {
  it('comes from the option, the environment, the file or the default, in this order', async () => {
    const brokers = async (
      options: object,
      environment: Readonly<Record<string, string>>,
    ): Promise<string> => {
      const settings = await resolveSettings(createFakeWorld({ environment, files }), options);
      return `${settings.brokers.value} (${settings.brokers.origin})`;
    };
    const HOME = '/home/ann';
    const all = { HOME, ODRADEK_BROKERS: 'environment:1' };
    expect(await brokers({ brokers: 'flag:1' }, all)).toBe('flag:1 (--brokers)');
    expect(await brokers({}, all)).toBe('environment:1 (ODRADEK_BROKERS)');
    expect(await brokers({}, { HOME, ODRADEK_BROKERS: '' })).toBe(`file:1 (${FILE} line 2)`);
    expect(await brokers({}, {})).toBe('127.0.0.1:9092 (default)');
    expect(await brokers({}, { ...all, XDG_CONFIG_HOME: '/x', ODRADEK_BROKERS: '' })).toBe(
      '127.0.0.1:9092 (default)',
    );
  });

  it('is rejected with the name of the file if the file is invalid or missing', async () => {
    const environment = { ODRADEK_COMMAND_CONFIG: 'mine' };
    const resolve = (text: string) =>
      resolveSettings(createFakeWorld({ environment, files: { mine: text } }));
    await expect(resolve('acks=all\nbroker=a')).rejects.toThrow('mine line 2: expected brokers=');
    await expect(resolveSettings(createFakeWorld({ environment }))).rejects.toThrow(
      'file not found: mine',
    );
  });

  it('comes from the file of --command-config, with the keys of Kafka’s clients', async () => {
    const text =
      'bootstrap.servers=kafka:1\ndefault.api.timeout.ms=1500\nlinger.ms=5\nsecurity.protocol=SSL';
    const world = createFakeWorld({ files: { ...files, mine: text } });
    const settings = await resolveSettings(world, { commandConfig: 'mine' });
    expect([settings.brokers.value, settings.timeout.value]).toEqual(['kafka:1', '1.5']);
    expect([...settings.security.keys()]).toEqual(['security.protocol']);
    await expect(resolveSettings(world, { commandConfig: 'other' })).rejects.toThrow(
      'file not found: other (--command-config)',
    );
  });
});

describe('the security protocol', () => {
  const protocolOf = async (
    options: ConnectOptions,
    { text = '', environment = {} }: { text?: string; environment?: Record<string, string> } = {},
  ): Promise<string | undefined> => {
    const world = createFakeWorld({ files: { mine: text }, environment });
    const { security } = await resolveSettings(world, { ...options, commandConfig: 'mine' });
    return security.get('security.protocol')?.value;
  };

  it('follows from options and variables', async () => {
    expect(await protocolOf({})).toBeUndefined();
    expect(await protocolOf({ tls: true })).toBe('SSL');
    expect(await protocolOf({ ca: 'ca.pem' })).toBe('SSL');
    expect(await protocolOf({ user: 'alice' })).toBe('SASL_PLAINTEXT');
    expect(await protocolOf({ user: 'alice', tls: true })).toBe('SASL_SSL');
    expect(await protocolOf({}, { environment: { ODRADEK_TLS: '1' } })).toBe('SSL');
    expect(await protocolOf({}, { environment: { ODRADEK_TLS: 'false' } })).toBeUndefined();
  });

  it('keeps what a file demands', async () => {
    const text = 'security.protocol=SASL_SSL';
    expect(await protocolOf({ user: 'alice' }, { text })).toBe('SASL_SSL');
    expect(await protocolOf({ ca: 'ca.pem' }, { text })).toBe('SASL_SSL');
    expect(await protocolOf({ user: 'alice' }, { text: 'security.protocol=SSL' })).toBe('SASL_SSL');
  });
});
