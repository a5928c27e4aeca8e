/** Tests how a gateway reads its access rules, and with which settings it refuses to start. */
import { silentLogger } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../testing/test-broker.ts';
import { Gateway } from './gateway.ts';
import type { Upstream } from './upstream.ts';

const RULE = {
  resourceType: 'TOPIC',
  patternType: 'LITERAL',
  resourceName: 'orders',
  principal: 'User:bob',
  host: '*',
  operation: 'READ',
  permission: 'DENY',
};

const start = (acls?: string, config: Readonly<Record<string, string>> = {}): string[] => {
  const upstream = { learnBrokers() {}, onFetchConnectionLost() {} } as unknown as Upstream;
  const warnings: string[] = [];
  void new Gateway({
    entries: Object.entries(config).map(([key, value]) => ({ key, value, origin: 'test' })),
    upstream,
    connectAs: () => upstream,
    clock: new ManualClock(),
    random: seededRandom(1),
    logger: { ...silentLogger, warn: (message) => void warnings.push(message) },
    acls,
  });
  return warnings;
};

describe('the access rules of a gateway', () => {
  it.each(['', '\n \r\n'])('must not be empty: %j', (text) => {
    expect(() => start(text)).toThrow('are empty, so every client could do everything');
  });

  it('may be empty if the authorizer then refuses everybody', () => {
    const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';
    expect(start('', { 'authorizer.class.name': authorizer })).toEqual([]);
  });

  it('may come from an editor on Windows', () => {
    expect(start(`\ufeff${JSON.stringify(RULE)}\r\n`)).toEqual([]);
  });

  it.each([
    [{ operation: 'read' }, 'the field "operation" is "read": use one of ALL, READ,'],
    [{ permission: undefined }, 'the field "permission" is missing: use one of DENY, ALLOW'],
    [{ patternType: 'constructor' }, 'the field "patternType" is "constructor"'],
    [{ resourceType: 2 }, 'the field "resourceType" is 2: use one of TOPIC,'],
    [{ resourceName: ['a', 'b'] }, 'the field "resourceName" is a list'],
    [{ resourceType: 'CLUSTER' }, 'the field "resourceName" is "orders": the name of the cluster'],
    [{ principal: 'bob' }, 'the field "principal" is "bob": write it as "User:name"'],
    [{ host: '' }, 'the field "host" is ""'],
  ])('name the line, the field and the value of %j', (change, message) => {
    const text = `${JSON.stringify(RULE)}\n\n${JSON.stringify({ ...RULE, ...change })}`;
    expect(() => start(text)).toThrow(`line 3 of the access rules is invalid: ${message}`);
  });

  it.each(['null', '[]', '{'])('refuse the line %s', (line) => {
    expect(() => start(line)).toThrow(/^line 1 .* Each line must be one JSON object/);
  });
});

describe('a gateway that forwards logins', () => {
  const config = { 'odradek.gateway.forward.logins': 'true', 'sasl.enabled.mechanisms': 'PLAIN' };

  it('needs a listener that asks for them', () => {
    expect(() => start(undefined, { ...config, listeners: 'WS://:1' })).toThrow(
      'no listener asks for a login',
    );
  });

  it('warns about a listener that does not', () => {
    expect(start(undefined, { ...config, listeners: 'SASL_WS://:1,PLAINTEXT://:2' })).toEqual([
      expect.stringContaining('does not apply to the listener PLAINTEXT'),
    ]);
  });
});
