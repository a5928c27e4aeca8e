/** Tests that the authorizer makes the same decisions as Kafka's StandardAuthorizer. */
import { describe, expect, it } from 'vitest';
import * as fc from 'fast-check';
import { AclIndex } from '../../security/acl-index.ts';
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
  isSameAcl,
  isSelected,
  type Acl,
  type AclFilter,
} from '../../security/acl.ts';
import { Authorizer, type AuthorizerRules } from './authorizer.ts';
import { canonicalHost } from '../../security/host.ts';

const { TOPIC, GROUP } = ResourceType;
const { READ, WRITE, DESCRIBE, DELETE, ALTER, ALL, DESCRIBE_CONFIGS, ALTER_CONFIGS } = Operation;

const ACL: Acl = {
  resourceType: TOPIC,
  resourceName: 'orders',
  patternType: PatternType.LITERAL,
  principal: 'User:alice',
  host: '*',
  operation: READ,
  permission: Permission.ALLOW,
};
const prefixed = { patternType: PatternType.PREFIXED };
const deny = { permission: Permission.DENY };

const alice = { user: 'User:alice', host: '10.0.0.1' };
const authorizer = (acls: readonly Partial<Acl>[], rules: Partial<AuthorizerRules> = {}) =>
  new Authorizer(new AclIndex(acls.map((it) => ({ ...ACL, ...it }))), {
    superUsers: new Set(),
    allowsWithoutAcl: false,
    ...rules,
  });

describe('an ACL', () => {
  it.each<[string, readonly Partial<Acl>[], boolean]>([
    ['no ACL', [], false],
    ['for the topic', [{}], true],
    ['for another topic', [{ resourceName: 'order' }], false],
    ['for a prefix', [{ resourceName: 'ord', ...prefixed }], true],
    ['for the name as a prefix', [{ resourceName: 'orders', ...prefixed }], true],
    ['for a longer prefix', [{ resourceName: 'orders-', ...prefixed }], false],
    ['for all topics', [{ resourceName: '*' }], true],
    ['for the prefix "*"', [{ resourceName: '*', ...prefixed }], false],
    ['for a group of this name', [{ resourceType: GROUP }], false],
    ['for all users', [{ principal: 'User:*' }], true],
    ['for another user', [{ principal: 'User:bob' }], false],
    ['for another type of principal', [{ principal: 'Group:alice' }], false],
    ['for the host', [{ host: '10.0.0.1' }], true],
    ['for another host', [{ host: '10.0.0.2' }], false],
    ['for all operations', [{ operation: ALL }], true],
    ['for another operation', [{ operation: WRITE }], false],
    ['with a DENY for the user', [{}, deny], false],
    ['with a DENY for all topics', [{}, { resourceName: '*', ...deny }], false],
    ['with a DENY for a prefix', [{}, { resourceName: 'o', ...prefixed, ...deny }], false],
    ['with a DENY for another operation', [{}, { operation: WRITE, ...deny }], true],
    ['with a DENY for another host', [{}, { host: '10.0.0.2', ...deny }], true],
  ])('%s', (_, acls, isAllowed) => {
    expect(authorizer(acls).mayDo(alice, READ, TOPIC, 'orders')).toBe(isAllowed);
  });

  it('for READ, WRITE, DELETE or ALTER includes DESCRIBE, and one for ALTER_CONFIGS includes DESCRIBE_CONFIGS', () => {
    const mayDo = (held: Operation, asked: Operation, over: Partial<Acl> = {}): boolean =>
      authorizer([{ operation: held, ...over }]).mayDo(alice, asked, TOPIC, 'orders');
    for (const held of [READ, WRITE, DELETE, ALTER, ALL, DESCRIBE])
      expect(mayDo(held, DESCRIBE)).toBe(true);
    expect(mayDo(ALTER_CONFIGS, DESCRIBE)).toBe(false);
    expect(mayDo(ALTER_CONFIGS, DESCRIBE_CONFIGS)).toBe(true);
    expect(mayDo(ALTER, DESCRIBE_CONFIGS)).toBe(false);
    expect(mayDo(DESCRIBE, READ)).toBe(false);
  });

  it('that denies READ does not deny DESCRIBE', () => {
    const rights = authorizer([{ operation: DESCRIBE }, { operation: READ, ...deny }]);
    expect(rights.mayDo(alice, DESCRIBE, TOPIC, 'orders')).toBe(true);
  });

  it('accepts an IPv6 address in every form', () => {
    const rights = authorizer([{ host: '2001:DB8::1' }]);
    for (const address of ['/[2001:db8::1]', '2001:db8:0:0:0:0:0:1', '2001:0db8::0001'])
      expect(rights.mayDo({ ...alice, host: canonicalHost(address) }, READ, TOPIC, 'orders')).toBe(
        true,
      );
    expect(canonicalHost('/::1')).toBe('0:0:0:0:0:0:0:1');
    expect(canonicalHost('::ffff:10.0.0.1')).toBe('10.0.0.1');
  });
});

describe('the configuration of the authorizer', () => {
  it('allows everything to super users, even what an ACL denies', () => {
    const rights = authorizer([deny], { superUsers: new Set(['User:alice']) });
    expect(rights.mayDo(alice, READ, TOPIC, 'orders')).toBe(true);
  });

  it('with allow.everyone.if.no.acl.found allows everything only on resources without any ACL', () => {
    const rights = authorizer([{ principal: 'User:bob' }], { allowsWithoutAcl: true });
    expect(rights.mayDo(alice, READ, TOPIC, 'orders')).toBe(false);
    expect(rights.mayDo(alice, READ, TOPIC, 'others')).toBe(true);
  });
});

describe('a right on some resource', () => {
  it.each<[string, readonly Partial<Acl>[], boolean]>([
    ['without ACLs', [], false],
    ['with one for a topic', [{}], true],
    ['with one for a prefix', [prefixed], true],
    ['with one for another user', [{ principal: 'User:bob' }], false],
    ['with one that is denied', [{}, deny], false],
    ['with one below a denied prefix', [{}, { resourceName: 'or', ...prefixed, ...deny }], false],
    ['with a prefix of which one name is denied', [prefixed, deny], true],
    ['with a DENY for all topics', [{}, { resourceName: '*', ...deny }], false],
    ['with one for all topics and a denied one', [{ resourceName: '*' }, deny], true],
  ])('%s', (_, acls, isAllowed) => {
    expect(authorizer(acls).mayDoSomewhere(alice, READ, TOPIC)).toBe(isAllowed);
  });
});

const someAcl: fc.Arbitrary<Acl> = fc.record({
  resourceType: fc.constantFrom(TOPIC, GROUP),
  resourceName: fc.constantFrom('*', 'a', 'ab', 'abc', 'b'),
  patternType: fc.constantFrom(PatternType.LITERAL, PatternType.PREFIXED),
  principal: fc.constantFrom('User:alice', 'User:bob'),
  host: fc.constant('*'),
  operation: fc.constantFrom(READ, WRITE),
  permission: fc.constantFrom(Permission.ALLOW, Permission.DENY),
});

it('the index finds the ACLs that a MATCH filter selects, also after deletions', async () => {
  const any = { principal: undefined, host: undefined, operation: undefined };
  await fc.assert(
    fc.property(
      fc.array(someAcl),
      fc.integer({ min: 0, max: 5 }),
      fc.constantFrom('a', 'ab', 'abc', 'abd', 'c'),
      (acls, removed, name) => {
        const index = new AclIndex(acls);
        for (const acl of acls.slice(0, removed)) index.remove(acl);
        const left = acls.slice(removed);
        const filter: AclFilter = {
          ...any,
          resourceType: TOPIC,
          resourceName: name,
          patternType: 'match',
          permission: undefined,
        };
        const expected = left.filter((it) => isSelected(it, filter));
        const found = [...index.matching(TOPIC, name)];
        expect(index.size).toBe(left.length);
        expect(found).toHaveLength(expected.length);
        for (const acl of expected) expect(found.some((it) => isSameAcl(it, acl))).toBe(true);
      },
    ),
  );
});
