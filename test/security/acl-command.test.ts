/** Tests the command `odradek acl` by running it as a child process. */
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { kafkaToCompare } from '../support/java.ts';
import { run } from '../support/run.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));

let broker: InProcessBroker;
beforeAll(async () => {
  // `User:ANONYMOUS` is a super user, so that the command may change ACLs without logging in.
  broker = await startInProcess({ config: { 'super.users': 'User:ANONYMOUS' } });
});
afterAll(() => broker.dispose());

const acl = async (...args: readonly string[]) => {
  const env = { ...process.env, ODRADEK_BROKERS: broker.bootstrap };
  const { code, stdout, stderr } = await run(process.execPath, [COMMAND, 'acl', ...args], { env });
  return { code, out: String(stdout), err: stderr };
};

it('adds, lists and removes ACLs', async () => {
  expect(await acl('list')).toEqual({ code: 0, out: '', err: 'no ACLs\n' });
  const user = ['--allow-principal', 'User:alice'];
  const prefix = ['--topic', 'orders-', '--resource-pattern-type', 'prefixed'];
  expect(await acl('add', ...user, '--producer', ...prefix)).toMatchObject({
    code: 0,
    err: 'created 3 ACLs\n',
  });
  await acl('add', ...user, '--operation', 'describe', '--cluster');
  const matching = ['--topic', 'orders-eu', '--resource-pattern-type', 'match'];
  const { out } = await acl('list', ...matching);
  expect(out.split('\n').map((line) => line.split(/ {2,}/))).toEqual([
    'PRINCIPAL PERMISSION OPERATION RESOURCE-TYPE RESOURCE-NAME PATTERN-TYPE HOST'.split(' '),
    ...['CREATE', 'DESCRIBE', 'WRITE'].map((operation) =>
      `User:alice ALLOW ${operation} TOPIC orders- PREFIXED *`.split(' '),
    ),
    [''],
  ]);
  expect((await acl('remove', ...user, '--operation', 'create', ...prefix)).err).toBe(
    'deleted 1 ACL\n',
  );
  expect((await acl('remove', ...prefix)).err).toBe('deleted 2 ACLs\n');
  const rest = JSON.parse((await acl('list', '--json')).out) as object;
  expect(rest).toMatchObject({ operation: 'DESCRIBE', resourceName: 'kafka-cluster' });
});

it('reports what a broker refuses', async () => {
  const { code, err } = await acl('add', '--allow-principal', 'alice', '--cluster');
  expect(code).toBe(1);
  expect(err).toContain('"alice" is not a principal: write it as User:name');
});

const kafka = await kafkaToCompare();
if (kafka !== undefined)
  it("Kafka's tool manages the same ACLs", async () => {
    const tool = async (...args: readonly string[]) => {
      const all = ['--bootstrap-server', broker.bootstrap, ...args];
      const { code, stdout, stderr } = await kafka.run('org.apache.kafka.tools.AclCommand', all);
      expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
      return String(stdout);
    };
    const user = ['--allow-principal', 'User:java'];
    await tool('--add', ...user, '--consumer', '--topic', 'java', '--group', 'java');
    const rows = (await acl('list', '--topic', 'java', '--group', 'java')).out;
    expect(rows.match(/User:java +ALLOW +\w+ +\w+/g)?.map((it) => it.split(/ +/).slice(2))).toEqual(
      [
        ['READ', 'GROUP'],
        ['DESCRIBE', 'TOPIC'],
        ['READ', 'TOPIC'],
      ],
    );
    await acl('add', ...user, '--operation', 'alter-configs', '--topic', 'java');
    expect(await tool('--list', '--topic', 'java')).toContain('operation=ALTER_CONFIGS');
    await tool('--remove', '--force', '--topic', 'java');
    expect((await acl('list', '--topic', 'java')).err).toBe('no ACLs\n');
  });
