/**
 * Limits the rate at which clients create and delete partitions with CreateTopics, DeleteTopics and CreatePartitions
 * (KIP-599). With newer request versions, the broker accepts the topics of a request in order until the client has
 * exceeded its quota, and refuses the rest. With older versions, it accepts all topics and then throttles a client that
 * has exceeded its quota.
 */
import { ApiKey, ErrorCode, type Message, type Uuid } from '@odradek/protocol';
import type { Handler } from '../../handlers/handler.ts';
import { emptyAnswer, refusedPart } from '../security/access/answers.ts';
import { afterwards, type Fields, type List } from '../security/access/rule.ts';
import type { BrokerServices } from '../../services.ts';
import type { ClientQuota } from '../../quotas/client-quota.ts';

type Broker = Pick<BrokerServices, 'image' | 'settings'>;

interface Mutation {
  readonly strictSince: number;
  /** The names of the fields that contain the topics in the request and in the response. */
  readonly lists: (apiVersion: number) => readonly [asked: string, answered: string];
  /** The partitions that the request changes in a topic. 0 if it certainly fails. */
  readonly count: (broker: Broker, topic: never) => number;
}

interface NewTopic {
  readonly name: string;
  readonly numPartitions: number;
  readonly assignments: List;
}

const MUTATIONS: ReadonlyMap<number, Mutation> = new Map<number, Mutation>([
  [
    ApiKey.CreateTopics,
    {
      strictSince: 6,
      lists: () => ['topics', 'topics'],
      count: ({ image, settings }, { name, numPartitions, assignments }: NewTopic) => {
        if (image.topics.has(name)) return 0;
        if (numPartitions === -1 && assignments.length === 0)
          return settings.broker['num.partitions'];
        return Math.max(0, assignments.length || numPartitions);
      },
    },
  ],
  [
    ApiKey.DeleteTopics,
    {
      strictSince: 5,
      lists: (version) => [version >= 6 ? 'topics' : 'topicNames', 'responses'],
      count: (
        { image },
        topic: string | { readonly name: string | null; readonly topicId: Uuid },
      ) =>
        (typeof topic === 'string'
          ? image.topics.get(topic)
          : topic.name === null
            ? image.topicsById.get(topic.topicId)
            : image.topics.get(topic.name)
        )?.partitions.length ?? 0,
    },
  ],
  [
    ApiKey.CreatePartitions,
    {
      strictSince: 3,
      lists: () => ['topics', 'results'],
      count: ({ image }, { name, count }: { readonly name: string; readonly count: number }) =>
        Math.max(0, count - (image.topics.get(name)?.partitions.length ?? count)),
    },
  ],
]);

/** `proceed` handles the part of the request that the quota allows. */
export const limitMutations = (
  broker: Broker,
  handler: Handler,
  apiVersion: number,
  quota: ClientQuota,
  request: unknown,
  proceed: (request: unknown) => unknown,
): unknown => {
  const mutation = MUTATIONS.get(handler.key);
  if (mutation === undefined) return proceed(request);
  const [asked, answered] = mutation.lists(apiVersion);
  const topics = (request as Fields)[asked] as List;
  const isStrict = apiVersion >= mutation.strictSince;
  let throttleTimeMs = 0;
  const refused = new Set<unknown>();
  for (const topic of topics) {
    const partitions = mutation.count(broker, topic as never);
    const waitMs = partitions === 0 ? 0 : quota.mutates(partitions, isStrict);
    throttleTimeMs = Math.max(throttleTimeMs, waitMs);
    if (isStrict && waitMs > 0) refused.add(topic);
  }
  if (throttleTimeMs === 0) return proceed(request);
  const response = handler.response as Message;
  const allowed = topics.filter((it) => !refused.has(it));
  const answer =
    allowed.length === 0
      ? emptyAnswer(response)
      : proceed({ ...(request as Fields), [asked]: allowed });
  return afterwards(answer, (it) => ({
    ...it,
    throttleTimeMs,
    [answered]: [
      ...((it[answered] ?? []) as List),
      ...[...refused].map((topic) =>
        refusedPart(response, answered, topic, {
          errorCode: ErrorCode.THROTTLING_QUOTA_EXCEEDED,
          errorMessage: `the quota controller_mutation_rate is exceeded: try again in ${throttleTimeMs} ms`,
        }),
      ),
    ],
  }));
};
