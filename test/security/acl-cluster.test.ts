/**
 * Tests ACLs in a cluster. A client can change the ACLs through any broker. The change must take effect on all brokers.
 */
import {
  ErrorCode,
  createAclsRequest,
  createAclsResponse,
  deleteAclsRequest,
  deleteAclsResponse,
  type Body,
} from '@odradek/protocol';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { connectAs, plainUsers } from '../support/plain-users.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';

const createAcls = { request: createAclsRequest, response: createAclsResponse };
const deleteAcls = { request: deleteAclsRequest, response: deleteAclsResponse };

let ports: readonly number[];
let brokers: readonly InProcessBroker[] = [];

beforeAll(async () => {
  ports = await Promise.all([freePort(), freePort(), freePort()]);
  const peers = await Promise.all([freePort(), freePort(), freePort()]);
  const voters = peers.map((port, at) => `${at + 1}@127.0.0.1:${port}`).join(',');
  brokers = await Promise.all(
    ports.map((port, at) =>
      startInProcess({
        config: {
          'node.id': String(at + 1),
          'controller.quorum.voters': voters,
          listeners: `SASL_PLAINTEXT://127.0.0.1:${port},WS://127.0.0.1:${peers[at]}`,
          'sasl.enabled.mechanisms': 'PLAIN',
          'sasl.jaas.config': plainUsers(['admin', 'alice']),
          'super.users': 'User:admin',
        },
      }),
    ),
  );
});
afterAll(() => Promise.all(brokers.map((it) => it.dispose())));

const acl = (operation: number): Body<typeof createAclsRequest>['creations'][number] => ({
  resourceType: 4,
  resourceName: 'kafka-cluster',
  resourcePatternType: 3,
  principal: 'User:alice',
  host: '*',
  operation,
  permissionType: 3,
});

/**
 * Returns for each broker whether alice may list reassignments there. Brokers forward this request to the controller.
 */
const mayDescribe = () =>
  Promise.all(
    ports.map(async (port) => {
      const alice = await connectAs('alice', port);
      const { errorCode } = await alice.request(api.listPartitionReassignments, 0, {
        topics: null,
      });
      alice.close();
      return errorCode === ErrorCode.NONE;
    }),
  );

it('every broker changes ACLs, and all brokers follow them', async () => {
  const CREATE = 5;
  const DESCRIBE = 8;
  const admins = await Promise.all(ports.map((port) => connectAs('admin', port)));
  expect(await mayDescribe()).toEqual([true, true, true]);
  // The right to create topics does not include DESCRIBE.
  for (const [at, admin] of admins.entries()) {
    const change = { creations: [acl(at === 0 ? CREATE : DESCRIBE)] };
    const { results } = await admin.request(createAcls, 3, change);
    expect(results.map((it) => it.errorCode)).toEqual([ErrorCode.NONE]);
    await until(async () => (await mayDescribe()).every((it) => it === at > 0));
    if (at === 0) continue;
    const filter = {
      resourceTypeFilter: 1,
      resourceNameFilter: null,
      principalFilter: null,
      hostFilter: null,
      operation: DESCRIBE,
      permissionType: 1,
    };
    const { filterResults } = await admin.request(deleteAcls, 3, { filters: [filter] });
    expect(filterResults[0]!.matchingAcls).toHaveLength(1);
    await until(async () => (await mayDescribe()).every((it) => !it));
  }
  for (const admin of admins) admin.close();
});
