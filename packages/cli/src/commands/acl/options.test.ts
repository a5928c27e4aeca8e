import { describe, expect, it } from 'vitest';
import { aclsOf, parseOperation, removalFilters, type ChangeAclOptions } from './options.ts';

const textsOf = (options: ChangeAclOptions): readonly string[] =>
  aclsOf(options).map((it) =>
    [
      it.permission,
      it.principal,
      it.operation,
      it.resourceType,
      it.resourceName,
      it.patternType,
      it.host,
    ].join(' '),
  );
const allowPrincipal = ['User:a'];

describe('odradek acl add', () => {
  it('combines users, hosts, operations and resources', () => {
    const options = {
      allowPrincipal,
      denyPrincipal: ['User:b'],
      denyHost: ['10.0.0.1'],
      operation: ['read'],
      topic: ['x'],
      group: ['g'],
    };
    expect(textsOf(options)).toEqual([
      'ALLOW User:a READ TOPIC x LITERAL *',
      'DENY User:b READ TOPIC x LITERAL 10.0.0.1',
      'ALLOW User:a READ GROUP g LITERAL *',
      'DENY User:b READ GROUP g LITERAL 10.0.0.1',
    ]);
  });

  it('adds the operations that producers and consumers need', () => {
    const pattern = { resourcePatternType: 'prefixed' };
    expect(
      textsOf({ allowPrincipal, producer: true, idempotent: true, topic: ['x'], ...pattern }),
    ).toEqual([
      'ALLOW User:a WRITE TOPIC x PREFIXED *',
      'ALLOW User:a DESCRIBE TOPIC x PREFIXED *',
      'ALLOW User:a CREATE TOPIC x PREFIXED *',
      'ALLOW User:a IDEMPOTENT_WRITE CLUSTER kafka-cluster LITERAL *',
    ]);
    expect(textsOf({ allowPrincipal, consumer: true, topic: ['x'], group: ['g'] })).toEqual([
      'ALLOW User:a READ TOPIC x LITERAL *',
      'ALLOW User:a DESCRIBE TOPIC x LITERAL *',
      'ALLOW User:a READ GROUP g LITERAL *',
    ]);
  });

  it.each<[ChangeAclOptions, string]>([
    [{ topic: ['x'] }, 'name a user'],
    [{ allowPrincipal }, 'name a resource'],
    [{ allowPrincipal, topic: ['x'], operation: ['raed'] }, '--operation raed: use all, read'],
    [{ allowPrincipal, topic: ['x'], resourcePatternType: 'match' }, 'literal or prefixed'],
    [{ allowPrincipal, topic: ['x'], resourcePatternType: 'y' }, '--resource-pattern-type y: use'],
    [{ allowPrincipal, topic: ['x'], consumer: true }, '--consumer needs --topic and --group'],
    [{ allowPrincipal, topic: ['x'], producer: true, operation: ['all'] }, 'use either'],
  ])('refuses %j', (options, message) => {
    expect(() => aclsOf(options)).toThrow(message);
  });
});

it('odradek acl remove selects single ACLs, or all of a resource', () => {
  const topic = { resourceType: 'TOPIC', resourceName: 'x' };
  expect(removalFilters({ topic: ['x'] })).toEqual([{ ...topic, patternType: 'LITERAL' }]);
  expect(removalFilters({ topic: ['x'], resourcePatternType: 'any' })).toEqual([topic]);
  expect(removalFilters({ cluster: true, resourcePatternType: 'prefixed' })).toEqual([
    { resourceType: 'CLUSTER', resourceName: 'kafka-cluster' },
  ]);
  expect(removalFilters({ topic: ['x'], allowPrincipal, operation: ['write'] })).toEqual([
    {
      ...topic,
      patternType: 'LITERAL',
      principal: 'User:a',
      host: '*',
      permission: 'ALLOW',
      operation: 'WRITE',
    },
  ]);
});

it('accepts operations in all of Kafka’s forms', () => {
  for (const text of ['describe-configs', 'DESCRIBE_CONFIGS', 'DescribeConfigs'])
    expect(parseOperation(text)).toBe('DESCRIBE_CONFIGS');
});
