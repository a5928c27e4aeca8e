/**
 * Tests `odradek tree import`, which copies znodes from a ZooKeeper server to an Odradek broker. Odradek also serves
 * ZooKeeper's protocol, so these tests use a second Odradek broker as the source. apache.campaign.ts tests the same import
 * with Apache ZooKeeper as the source.
 */
import { expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { checkImportFrom, runImport } from './import.ts';
import { startServer } from './setup.ts';

it('copies values, ACLs, versions, times, sequence numbers and quotas', async () => {
  await checkImportFrom((await startServer()).port);
});

it('says what to do if the brokers have no ZooKeeper port', async () => {
  const result = await runImport((await startServer()).port, await freePort());
  expect(result).toMatchObject({
    code: 1,
    err: expect.stringContaining('Start the brokers with zookeeper.port'),
  });
  expect(result.err).not.toContain('    at ');
});
