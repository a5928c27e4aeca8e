/**
 * Tests access control for the coordination tree, Odradek's equivalent of ZooKeeper's tree of znodes. Clients can reach
 * the tree with ZooKeeper's protocol or with Kafka's, and each system has its own kind of ACLs. The ZooKeeper ACLs of a
 * znode must also apply to Kafka clients, and the cluster's Kafka ACLs must also apply to ZooKeeper clients.
 */
import { readFileSync } from 'node:fs';
import { Cluster, connect } from '@odradek/client';
import { createAcls } from '@odradek/client/acls';
import { createClientHost } from '@odradek/node';
import { createTcpDial } from '@odradek/transport/tcp';
import { create, OpCode, remove, setAcl, setData } from '@odradek/zookeeper/testing';
import { expect, it, onTestFinished } from 'vitest';
import { createAuthority } from '../support/certificates.ts';
import { aclOf, digestOf, forAnyone, startServer } from './setup.ts';

const [READ, WRITE, CREATE] = [1, 2, 4];

it('an ACL gives each permission only to the users that it names', async () => {
  const server = await startServer({ 'zookeeper.super.digest': digestOf('super:s') });
  const [alice, wrong] = [
    await server.client({ login: 'alice:a' }),
    await server.client({ login: 'alice:x' }),
  ];
  await alice.multi([
    create('/a', 'secret', { acl: [{ permissions: 31, scheme: 'auth', id: '' }] }),
    create('/a/b'),
  ]);
  expect((await alice.at('getAcl', '/a')).acl).toEqual(aclOf('alice:a'));
  const attempts = [
    wrong.get('/a'),
    wrong.exists('/a'),
    wrong.children('/a'),
    wrong.at('getAcl', '/a'),
    ...[setData('/a', ''), create('/a/c'), remove('/a/b'), setAcl('/a', forAnyone(31))].map((it) =>
      wrong.write(it),
    ),
  ];
  expect(new Set((await Promise.all(attempts)).map((it) => it.code))).toEqual(new Set(['noAuth']));
  expect((await (await server.client({ login: 'super:s' })).get('/a')).value).toBe('secret');
  expect(
    (await alice.write(setAcl('/a', [...aclOf('alice:a'), ...forAnyone(READ)], 0))).stat?.aversion,
  ).toBe(1);
  expect((await alice.write(setAcl('/a', forAnyone(READ), 0))).code).toBe('badVersion');
  expect((await wrong.at('getAcl', '/a')).acl?.map((it) => it.id)).toEqual(['alice:x', 'anyone']);
});

it('an ACL applies to the very next write, even before it is committed', async () => {
  const client = await (await startServer()).client();
  const writes = [create('/a'), setAcl('/a', forAnyone(CREATE)), setData('/a', ''), create('/a/b')];
  const results = await Promise.all(writes.map((it) => client.write(it)));
  expect(results.map((it) => it.code)).toEqual(['ok', 'ok', 'noAuth', 'ok']);
});

it.each([
  ['127.0.0.1', 'ok'],
  ['127.9.0.0/8', 'ok'],
  ['127.9.0.0/16', 'noAuth'],
  ['::1/0', 'noAuth'],
  ['127.0.0.1/33', 'noNode'],
  ['localhost', 'noNode'],
])(
  'a read from the loopback address of a node for the addresses %s has the result %s',
  async (id, code) => {
    const client = await (await startServer()).client();
    await client.write(create('/a', '', { acl: [{ permissions: READ, scheme: 'ip', id }] }));
    expect((await client.get('/a')).code).toBe(code);
  },
);

it('Kafka connections share the tree, but not its protected nodes', async () => {
  const server = await startServer();
  const alice = await server.client({ login: 'alice:a' });
  await alice.multi([
    create('/secret', 's', { acl: aclOf('alice:a') }),
    create('/public', 'p', { acl: forAnyone(READ) }),
  ]);
  await alice.exists('/shared', true);
  await using bus = await connect({ host: createClientHost(), brokers: server.bootstrap });
  const tree = await bus.coordination();
  await tree.create('/shared', { value: 'from Kafka' });
  expect(await alice.takeEvents()).toEqual(['created /shared']);
  expect((await alice.get('/shared')).value).toBe('from Kafka');
  expect(await tree.get('/public')).toBeDefined();
  await expect(tree.get('/secret')).rejects.toThrow('the ZooKeeper ACL of /secret');
  await expect(tree.set('/public', 'x')).rejects.toThrow('the ZooKeeper ACL of /public');
});

it("the cluster's ACLs and TLS certificates apply to ZooKeeper's clients", async () => {
  await using authority = await createAuthority();
  const [own, certificate] = [
    await authority.issue('server', '/CN=broker'),
    await authority.issue('carol', '/CN=carol'),
  ];
  const server = await startServer({
    listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
    'zookeeper.listener.name': 'SSL',
    'ssl.keystore.location': own.store,
    'ssl.truststore.location': authority.certificate,
    'ssl.client.auth': 'required',
    'super.users': 'User:ANONYMOUS',
  });
  const cluster = new Cluster(createClientHost(), { bootstrap: [server.addresses.kafka!] });
  onTestFinished(() => cluster.close());
  const rule = {
    principal: 'User:CN=carol',
    host: '*',
    permission: 'ALLOW',
    patternType: 'PREFIXED',
    resourceType: 'TOPIC',
  } as const;
  await createAcls(cluster, [{ ...rule, operation: 'ALL', resourceName: '/carol' }]);
  const store = readFileSync(certificate.store);
  const tlsOptions = { ca: readFileSync(authority.certificate), cert: store, key: store };
  const carol = await server.client({ dial: createTcpDial({ tls: true, tlsOptions }) });
  expect((await carol.send(OpCode.whoAmI)).names).toEqual(['ip:127.0.0.1', 'x509:CN=carol']);
  const acl = [{ permissions: READ | WRITE, scheme: 'x509', id: 'CN=carol' }];
  const results = [
    carol.write(create('/carol', '', { acl })),
    carol.get('/carol'),
    carol.write(create('/dave')),
    carol.children('/'),
  ];
  expect((await Promise.all(results)).map((it) => it.code)).toEqual([
    'ok',
    'ok',
    'noAuth',
    'noAuth',
  ]);
});

it.each([
  [{ 'zookeeper.super.digest': 'super:password' }, 'is not NAME:HASH'],
  [{ 'zookeeper.listener.name': 'other' }, 'is not a listener'],
  [{ 'zookeeper.min.session.timeout.ms': '200000' }, 'is larger than'],
  [
    { listeners: 'SASL_PLAINTEXT://127.0.0.1:0', 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' },
    'does not support SASL',
  ],
])('a broker does not start with %j', async (config, message) => {
  await expect(startServer(config)).rejects.toThrow(message);
});
