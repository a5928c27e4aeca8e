/** Tests which requests are refused before they reach the controller. */
import { silentLogger } from '@odradek/ports';
import { ErrorCode, nodeId, type Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import {
  ControllerRequestHandler,
  type ControllerRequestHandlerOptions,
} from './controller-request-handler.ts';

const ONE = nodeId(1);
const ID = '0123456789abcdef0123456789abcdef' as Uuid;

/** The controller behind the request handler must not be called. */
const controllerRequests = (isActive: boolean): ControllerRequestHandler =>
  new ControllerRequestHandler({
    logger: silentLogger,
    isActive: () => isActive,
    clusterId: () => 'ours',
    cluster: {} as ControllerRequestHandlerOptions['cluster'],
    controller: {
      completeDeletion: () => Promise.reject(new Error('the controller was called')),
    },
  });

const registration = (brokerId: number, clusterId = 'ours') => ({
  brokerId,
  clusterId,
  incarnationId: ID,
  listeners: [],
  features: [],
  softwareVersion: '',
  rack: null,
  isMigratingZkBroker: false,
  logDirs: [ID],
  previousBrokerEpoch: -1,
});
const beat = (brokerId: number) => ({
  brokerId,
  brokerEpoch: 1,
  currentMetadataOffset: 0,
  wantFence: false,
  wantShutDown: false,
  offlineLogDirs: [],
  cordonedLogDirs: null,
});
const isr = (brokerId: number) => ({ brokerId, brokerEpoch: 1, topics: [] });

const codesOf = async (at: ControllerRequestHandler, brokerId: number) =>
  (
    await Promise.all([
      at.register(ONE, registration(brokerId)),
      at.heartbeat(ONE, beat(brokerId)),
      at.alterPartition(ONE, isr(brokerId)),
      at.allocateProducerIds(ONE, { brokerId, brokerEpoch: 1 }),
      at.completeDeletion(ONE, { brokerId, topicId: ID }),
    ])
  ).map((it) => it.errorCode);

describe('a request to the controller', () => {
  it('is refused by a member that does not lead the quorum', async () => {
    expect(new Set(await codesOf(controllerRequests(false), 1))).toEqual(
      new Set([ErrorCode.NOT_CONTROLLER]),
    );
  });

  it('is refused if it names another broker than its sender', async () => {
    expect(new Set(await codesOf(controllerRequests(true), 2))).toEqual(
      new Set([ErrorCode.CLUSTER_AUTHORIZATION_FAILED]),
    );
  });

  it('is refused if a broker of another cluster registers', async () => {
    expect(await controllerRequests(true).register(ONE, registration(1, 'theirs'))).toEqual({
      errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID,
    });
  });
});
