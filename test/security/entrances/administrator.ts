/** The super user of a broker, who prepares data and gives and withdraws rights. */
import { ACL_OPERATIONS, ACL_RESOURCE_TYPES, type Acl } from '@odradek/client/acls';
import * as wire from '@odradek/protocol';
import { expect } from 'vitest';
import { batchOf } from '../../support/batches.ts';
import { until } from '../../support/until.ts';
import { api } from '../../support/wire-api.ts';
import type { WireClient } from '../../support/wire-client.ts';

export type Right = Pick<Acl, 'operation' | 'resourceType' | 'resourceName'>;

const { NONE } = wire.ErrorCode;
const [ANY, LITERAL, ALLOW] = [1, 3, 3];
const TIMEOUT_MS = 60_000;

/** Each call resolves when its effect has reached the broker to which `client` is connected, which is node 1. */
export class Administrator {
  readonly #client: WireClient;

  constructor(client: WireClient) {
    this.#client = client;
  }

  async createTopic(name: string): Promise<void> {
    const assignments = [{ partitionIndex: 0, brokerIds: [1] }];
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }];
    const made = await this.#client.request(api.createTopics, 7, { topics, timeoutMs: TIMEOUT_MS });
    expect(made.topics).toMatchObject([{ errorCode: NONE }]);
  }

  write(name: string, text: string): Promise<void> {
    return until(async () => {
      const topicData = [{ name, partitionData: [{ index: 0, records: batchOf(text) }] }];
      const sent = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData };
      const { responses } = await this.#client.request(api.produce, 9, sent);
      return responses[0]!.partitionResponses[0]!.errorCode === NONE;
    });
  }

  async allow(user: string, rights: readonly Right[]): Promise<void> {
    const creations = rights.map(({ operation, resourceType, resourceName }) => ({
      resourceType: ACL_RESOURCE_TYPES[resourceType],
      resourceName,
      resourcePatternType: LITERAL,
      principal: `User:${user}`,
      host: '*',
      operation: ACL_OPERATIONS[operation],
      permissionType: ALLOW,
    }));
    const create = { request: wire.createAclsRequest, response: wire.createAclsResponse };
    const { results } = await this.#client.request(create, 3, { creations });
    expect(results.map((it) => it.errorCode)).toEqual(rights.map(() => NONE));
  }

  async withdrawAll(user: string): Promise<void> {
    const filter = {
      resourceTypeFilter: ANY,
      resourceNameFilter: null,
      patternTypeFilter: ANY,
      principalFilter: `User:${user}`,
      hostFilter: null,
      operation: ANY,
      permissionType: ANY,
    };
    const remove = { request: wire.deleteAclsRequest, response: wire.deleteAclsResponse };
    const { filterResults } = await this.#client.request(remove, 3, { filters: [filter] });
    expect(filterResults[0]!.matchingAcls).not.toEqual([]);
  }
}
