import { ErrorCode, type ListOffsetsResponse, type MetadataResponse } from '@odradek/protocol';

const WRITE_AND_DESCRIBE = (1 << 4) | (1 << 8);

/** Imitates a server at which the user may write to all topics, but read none. */
export async function writeOnlyWithVerdicts(
  api: string,
  body: unknown,
  pass: () => Promise<unknown>,
): Promise<unknown> {
  const partitions = [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }];
  if (api === 'Fetch') return { errorCode: 0, responses: [{ partitions }] };
  const { includeTopicAuthorizedOperations: isAsked } = body as Record<string, unknown>;
  if (api !== 'Metadata' || isAsked !== true) return pass();
  const answer = (await pass()) as MetadataResponse;
  const rights = { topicAuthorizedOperations: WRITE_AND_DESCRIBE };
  return { ...answer, topics: answer.topics.map((it) => ({ ...it, ...rights })) };
}

/** The same for a server that gives no verdicts on batches, as Apache Kafka. */
export async function writeOnly(
  api: string,
  body: unknown,
  pass: () => Promise<unknown>,
): Promise<unknown> {
  if (api !== 'ListOffsets') return writeOnlyWithVerdicts(api, body, pass);
  const answer = (await pass()) as ListOffsetsResponse;
  const topics = answer.topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((it) => ({ ...it, verdict: 0 })),
  }));
  return { ...answer, topics };
}
