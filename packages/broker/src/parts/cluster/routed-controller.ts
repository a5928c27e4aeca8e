/**
 * Sends this broker's own requests to the controller, which may be another broker. For example, the broker asks the
 * controller to create an internal topic, or to allocate a range of producer ids.
 */
import {
  ErrorCode,
  createTopicsRequest,
  createTopicsResponse,
  type NodeId,
  type Uuid,
} from '@odradek/protocol';
import type { TopicRequest } from '../../controller/create-topics.ts';
import { decided, refuse, type Decision } from '../../controller/outcome.ts';
import { ALLOCATE_PRODUCER_IDS, COMPLETE_DELETION } from './controller-apis.ts';
import type { ControllerProxy } from './controller-proxy.ts';
import { PeerError } from '../../membership/peer-requests.ts';
import type { ControllerApi } from '../../controller/controller-api.ts';

const CREATE_TOPICS = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
const TIMEOUT_MS = 10_000;

export class RoutedController implements ControllerApi {
  readonly #proxy: ControllerProxy;
  readonly #nodeId: NodeId;
  readonly #brokerEpoch: () => number;

  constructor(proxy: ControllerProxy, nodeId: NodeId, brokerEpoch: () => number) {
    this.#proxy = proxy;
    this.#nodeId = nodeId;
    this.#brokerEpoch = brokerEpoch;
  }

  createTopic(request: TopicRequest, validateOnly: boolean): Promise<Decision<unknown>> {
    return this.#asked(async () => {
      const { topics } = await this.#proxy.askUntilAnswered(
        CREATE_TOPICS,
        {
          topics: [{ ...request, assignments: [...request.assignments] }],
          timeoutMs: TIMEOUT_MS,
          validateOnly,
        },
        TIMEOUT_MS,
        (answer) => answer.topics[0]?.errorCode !== ErrorCode.NOT_CONTROLLER,
      );
      return resultOf(topics[0]!.errorCode, topics[0]!.errorMessage, null);
    });
  }

  allocateProducerIds(): Promise<Decision<number>> {
    return this.#asked(async () => {
      const block = await this.#proxy.askUntilAnswered(
        ALLOCATE_PRODUCER_IDS,
        { brokerId: this.#nodeId, brokerEpoch: this.#brokerEpoch() },
        TIMEOUT_MS,
      );
      return resultOf(block.errorCode, null, block.producerIdStart);
    });
  }

  completeDeletion(node: NodeId, topicId: Uuid): Promise<Decision<null>> {
    return this.#asked(async () => {
      const { errorCode } = await this.#proxy.askUntilAnswered(
        COMPLETE_DELETION,
        { brokerId: node, topicId },
        TIMEOUT_MS,
      );
      return resultOf(errorCode, null, null);
    });
  }

  async #asked<T>(ask: () => Promise<Decision<T>>): Promise<Decision<T>> {
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof PeerError)) throw error;
      return refuse(
        ErrorCode.REQUEST_TIMED_OUT,
        `the controller cannot be reached: ${error.message}`,
      );
    }
  }
}

const resultOf = <T>(errorCode: ErrorCode, message: string | null, value: T): Decision<T> =>
  errorCode === ErrorCode.NONE
    ? decided(value)
    : refuse(errorCode, message ?? `the controller refused with error code ${errorCode}`);
