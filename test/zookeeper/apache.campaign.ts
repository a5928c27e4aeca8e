/**
 * Tests Odradek's ZooKeeper-compatible server. The tests compare its responses with those of Apache ZooKeeper, import
 * znodes from Apache ZooKeeper, and run the command-line client zkCli against Odradek. They need Java and Maven. Run
 * them with `npm run campaign -- --only zookeeper-apache`.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { run } from '../support/run.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { apacheVersion, SMALL_JVM, startApacheEnsemble } from './ensemble-apache.ts';
import { ROOT, type Ensemble } from './ensemble.ts';
import { checkImportFrom } from './import.ts';
import { transcriptOf } from './random-requests.ts';
import { startServer } from './setup.ts';

const { seeds, rounds, report } = campaign('zookeeper-apache', 10);
const STEPS = 300;

let folder: TemporaryFolder;
let apache: Ensemble;
beforeAll(async () => {
  folder = await temporaryFolder();
  apache = await startApacheEnsemble(folder.path);
});
afterAll(async () => {
  await apache?.[Symbol.asyncDispose]();
  await folder[Symbol.asyncDispose]();
});

it('imports a tree from Apache ZooKeeper', () => checkImportFrom(apache.members[0]!.port));

it.each(seeds)(
  'has the same results and watch events as Apache ZooKeeper (seed %i)',
  async (seed) => {
    const { port } = await startServer();
    const sides = [[port, port], apache.members.map((it) => it.port)];
    for (let round = 0; round < rounds; round++) {
      const [own, theirs] = await Promise.all(
        sides.map((ports) => transcriptOf(ports, seed + round, STEPS)),
      );
      const different = own!.findIndex((line, at) => line !== theirs![at]);
      expect(own![different]).toBe(theirs![different]);
    }
    report({ requests: rounds * STEPS });
  },
);

it('serves zkCli', async () => {
  const { port } = await startServer();
  const commands = [
    'create /shop hello',
    'create -s -e /shop/till- open',
    'create -c /box',
    'create -t 60000 /note',
    'addauth digest alice:a',
    'setAcl /note auth::cdrwa',
    'getAcl /note',
    'setquota -N 3 /shop',
    'create /shop/second',
    'create /shop/third',
    'listquota /shop',
    'get -w /shop',
    'set /shop changed',
    'ls -R /shop',
    'delquota /shop',
    'deleteall /shop',
    'ls /',
    'quit',
  ];
  const jars = join(ROOT, '.cache', `zookeeper-server-${apacheVersion()}`, '*');
  const args = [
    ...SMALL_JVM,
    '-cp',
    jars,
    'org.apache.zookeeper.ZooKeeperMain',
    '-server',
    `127.0.0.1:${port}`,
  ];
  const { stdout, stderr } = await run('java', args, { input: `${commands.join('\n')}\n` });
  const expected = [
    'Created /shop/till-0000000000',
    "'digest,'alice:",
    'Quota has exceeded : /shop/third',
    'Output stat for /shop count=3,bytes=9',
    'type:NodeDataChanged path:/shop',
    '/shop/second\n/shop/till-0000000000',
    '[box, note, zookeeper]',
  ];
  for (const text of expected) expect(stdout.toString() + stderr).toContain(text);
});
