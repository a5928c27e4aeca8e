/**
 * A share partition is a share group's view of one topic partition, and a share coordinator stores its state (KIP-932).
 * This module routes requests for that state to the right coordinator, on this broker or on another one.
 */
import type {
  ShareStateApi,
  ShareStateCoordinator,
  SharePartitionKey,
} from '@odradek/coordinator/share-groups';
import { ErrorCode, type NodeId } from '@odradek/protocol';
import { SHARE_STATE_TOPIC, type InternalTopics } from '../../../replicas/internal-topics.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import {
  DELETE_STATE,
  INITIALIZE_STATE,
  READ_STATE,
  READ_SUMMARY,
  WRITE_STATE,
} from './peer-apis.ts';
import type { SendToPeer } from '../../../membership/peer-requests.ts';

/** Longer than a coordinator waits for its followers (share.coordinator.write.timeout.ms). */
const ANSWER_TIMEOUT_MS = 10_000;

export interface CoordinatorRoutesOptions {
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  readonly coordinator: ShareStateCoordinator;
  readonly internalTopics: () => InternalTopics;
  /** Sends requests to other brokers. Undefined for a standalone broker. */
  readonly sendToPeer: SendToPeer | undefined;
}

export class CoordinatorRoutes {
  readonly #options: CoordinatorRoutesOptions;
  readonly #peers = new Map<NodeId, ShareStateApi>();

  constructor(options: CoordinatorRoutesOptions) {
    this.#options = options;
  }

  /** Creates __share_group_state if it does not exist. */
  async coordinatorOf(key: SharePartitionKey): Promise<ShareStateApi | undefined> {
    const { nodeId, image, coordinator, internalTopics } = this.#options;
    if (!image.topics.has(SHARE_STATE_TOPIC)) {
      const errorCode = await internalTopics().ensureShareStateTopic();
      if (errorCode !== ErrorCode.NONE) return undefined;
    }
    const leader = image.partition(SHARE_STATE_TOPIC, coordinator.partitionFor(key))?.leader;
    if (leader === undefined || leader < 0) return undefined;
    return leader === nodeId ? coordinator : this.#peer(leader);
  }

  #peer(nodeId: NodeId): ShareStateApi | undefined {
    const { sendToPeer } = this.#options;
    if (sendToPeer === undefined) return undefined;
    const known = this.#peers.get(nodeId);
    if (known !== undefined) return known;
    const peer: ShareStateApi = {
      initialize: (it) => sendToPeer(nodeId, INITIALIZE_STATE, it, ANSWER_TIMEOUT_MS),
      read: (it) => sendToPeer(nodeId, READ_STATE, it, ANSWER_TIMEOUT_MS),
      write: (it) => sendToPeer(nodeId, WRITE_STATE, it, ANSWER_TIMEOUT_MS),
      delete: (it) => sendToPeer(nodeId, DELETE_STATE, it, ANSWER_TIMEOUT_MS),
      readSummary: (it) => sendToPeer(nodeId, READ_SUMMARY, it, ANSWER_TIMEOUT_MS),
    };
    this.#peers.set(nodeId, peer);
    return peer;
  }
}
