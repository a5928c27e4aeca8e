/**
 * Handles Produce requests: validates the batch for each partition and appends it to the log. The batches of a
 * producer are appended in the order in which they arrived. The response is sent once the records are as durable as
 * `acks` requires.
 */
import type { CompressionName } from '@odradek/ports';
import { ErrorCode, produceRequest, produceResponse, type Body } from '@odradek/protocol';
import type { RequiredAcks } from '@odradek/replication';
import {
  DECOMPRESSED_BYTES_PER_REQUEST_BYTE,
  DECOMPRESSED_BYTES_PER_REQUEST_MAX,
} from '../limits.ts';
import type { BrokerServices } from '../services.ts';
import { handler, type Answer, type RequestContext } from './handler.ts';
import { findPartition, topicNameOf } from './partitions.ts';
import { produceProblem } from '../produce/produce-checks.ts';
import {
  ProduceResult,
  refused,
  type PartitionResponse,
  type PendingResult,
  type ProduceResponse,
} from '../produce/produce-result.ts';
import {
  TOPIC_ID_VERSION,
  type Refusals,
  partOfProducer,
} from '../produce/transactional-producers.ts';

type Request = Body<typeof produceRequest>;

/** Since this version each transaction of a client has its own producer epoch (KIP-890). */
const TRANSACTION_VERSION_2_MIN = 12;

export const produce = handler({
  name: 'Produce',
  request: produceRequest,
  response: produceResponse,
  versions: [3, 13],
  // Old versions of librdkafka disable compression unless version 0 is advertised. They do not use version 0
  // (KAFKA-18659).
  advertisedMin: 0,
  notes:
    'Apache Kafka 4 also advertises and refuses versions 0 to 2. Odradek supports acks 0, 1 and all, idempotent producers and transactions.',
  needs: partOfProducer,
  handle(broker, request, context) {
    const acks = request.acks;
    if (acks !== 0 && acks !== 1 && acks !== -1) {
      return refuseAll(request, ErrorCode.INVALID_REQUIRED_ACKS, 'acks must be 0, 1 or -1 (all)');
    }
    const append = (
      body: Request,
      refusals?: Refusals,
    ): Answer<ProduceResponse> | Promise<Answer<ProduceResponse>> => {
      const response = new ProduceResult(broker, acks, context, refusals);
      broker.decompressionLimit.within(decompressedBytesMax(body), () => {
        for (const topic of body.topicData) appendTo(response, broker, topic, acks, context);
      });
      return response.answer(body.timeoutMs);
    };
    const codecs = topicCodecs(broker, request, context.apiVersion);
    return broker.codecLoader.whenLoaded(request, context.connection, codecs, (body) =>
      body.transactionalId === null
        ? append(body)
        : broker.transactionalProducers!.admit(body, context.apiVersion, append),
    );
  },
});

/** Yields the codecs in the `compression.type` of the request's topics. Hosts with built-in codecs never run it. */
function* topicCodecs(
  broker: BrokerServices,
  { topicData }: Request,
  apiVersion: number,
): Iterable<CompressionName> {
  for (const { name, topicId } of topicData) {
    const topic = topicNameOf(broker, {
      topic: name,
      topicId: apiVersion >= TOPIC_ID_VERSION ? topicId : null,
    });
    if (topic === undefined) continue;
    const { compressionType } = broker.settings.logConfig(topic);
    if (compressionType !== 'producer' && compressionType !== 'uncompressed') yield compressionType;
  }
}

const decompressedBytesMax = ({ topicData }: Request): number => {
  let bytes = 0;
  for (const { partitionData } of topicData)
    for (const { records } of partitionData) bytes += records?.byteLength ?? 0;
  return Math.max(DECOMPRESSED_BYTES_PER_REQUEST_MAX, bytes * DECOMPRESSED_BYTES_PER_REQUEST_BYTE);
};

/**
 * The log stores batches as they were sent, except for the base offset, the leader epoch, the timestamp with
 * LogAppendTime, and the compression if the topic sets `compression.type`.
 */
const appendTo = (
  response: ProduceResult,
  broker: BrokerServices,
  topic: Request['topicData'][number],
  acks: RequiredAcks,
  { apiVersion, connection }: RequestContext,
): void => {
  const partitionResponses: PartitionResponse[] = [];
  response.responses.push({ name: topic.name, topicId: topic.topicId, partitionResponses });
  const topicId = apiVersion >= TOPIC_ID_VERSION ? topic.topicId : null;
  for (const { index, records } of topic.partitionData) {
    const found = findPartition(broker, topicId, topic.name, index);
    if (!found.ok) {
      partitionResponses.push(response.refused(index, found.errorCode, found.message));
      continue;
    }
    const problem = produceProblem(found, records, apiVersion, response.refusals);
    if (problem !== null) {
      partitionResponses.push(response.refused(index, problem.errorCode, problem.message));
      continue;
    }
    const reason = broker.whyReadOnly?.(found.topic.name);
    if (reason !== undefined) {
      partitionResponses.push(response.refused(index, ErrorCode.KAFKA_STORAGE_ERROR, reason));
      continue;
    }
    const result: PendingResult = {
      partitionResponses,
      position: partitionResponses.length,
      isPending: true,
    };
    const outcome = found.replica.append(
      // With acks=0 the request stays in progress until its records are flushed. This limits how fast such a client
      // can send.
      {
        records: records!,
        acks: acks === 0 ? 1 : acks,
        origin: 'client',
        connection,
        transactionVersion: apiVersion >= TRANSACTION_VERSION_2_MIN ? 2 : 0,
      },
      (errorCode) => response.acknowledged(result, errorCode),
    );
    if (outcome.status === 'refused') {
      partitionResponses.push({
        ...response.refused(index, outcome.errorCode, outcome.message),
        recordErrors: outcome.recordErrors.map((it) => ({
          batchIndex: it.batchIndex,
          batchIndexErrorMessage: it.message,
        })),
      });
      continue;
    }
    response.waitFor(result);
    partitionResponses.push({
      index,
      errorCode: ErrorCode.NONE,
      baseOffset: outcome.baseOffset,
      logAppendTimeMs: outcome.logAppendTimeMs,
      logStartOffset: outcome.logStartOffset,
    });
  }
};

const refuseAll = (request: Request, errorCode: ErrorCode, message: string): ProduceResponse => ({
  responses: request.topicData.map((topic) => ({
    name: topic.name,
    topicId: topic.topicId,
    partitionResponses: topic.partitionData.map((it) => refused(it.index, errorCode, message)),
  })),
  throttleTimeMs: 0,
});
