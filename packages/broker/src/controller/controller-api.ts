import type { NodeId, Uuid } from '@odradek/protocol';
import type { TopicRequest } from './create-topics.ts';
import type { Decision } from './outcome.ts';

/** The part of `Controller` that also works when the controller is another broker. */
export interface ControllerApi {
  createTopic(request: TopicRequest, validateOnly: boolean): Promise<Decision<unknown>>;
  /** Returns the first id of the block. */
  allocateProducerIds(blockSize: number): Promise<Decision<number>>;
  completeDeletion(node: NodeId, topicId: Uuid): Promise<Decision<null>>;
}
