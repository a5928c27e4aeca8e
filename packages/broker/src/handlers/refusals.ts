/**
 * Builds the error response for a refused request of any API. Most APIs have one error code for the whole response.
 * Others have one for each item of the request, such as each topic. For those APIs, all items get the same error.
 */
import { ApiKey, defaultOf, type ErrorCode, type Message, type fields } from '@odradek/protocol';

type Fields = Readonly<Record<string, unknown>>;
type List = readonly Fields[];

export interface Refusal {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

const named = (requested: unknown): List => (requested as List).map(({ name }) => ({ name }));
const resources = ({ resources: requested }: Fields): Fields => ({
  responses: (requested as List).map(({ resourceType, resourceName }) => ({
    resourceType,
    resourceName,
  })),
});

/** Fields of the response that identify the items of the request, by API. */
const ITEMS: ReadonlyMap<number, (requested: Fields) => Fields> = new Map([
  [ApiKey.CreateTopics, ({ topics }) => ({ topics: named(topics) })],
  [
    ApiKey.DeleteTopics,
    ({ topics, topicNames }) => ({
      responses: [...(topics as List), ...(topicNames as string[]).map((name) => ({ name }))],
    }),
  ],
  [ApiKey.CreatePartitions, ({ topics }) => ({ results: named(topics) })],
  [ApiKey.CreateAcls, ({ creations }) => ({ results: (creations as List).map(() => ({})) })],
  [ApiKey.DeleteAcls, ({ filters }) => ({ filterResults: (filters as List).map(() => ({})) })],
  [ApiKey.AlterConfigs, resources],
  [ApiKey.IncrementalAlterConfigs, resources],
  [
    ApiKey.AlterReplicaLogDirs,
    ({ dirs }) => ({
      results: (dirs as List).flatMap(({ topics }) =>
        (topics as List).map(({ name, partitions }) => ({
          topicName: name,
          partitions: (partitions as number[]).map((partitionIndex) => ({ partitionIndex })),
        })),
      ),
    }),
  ],
  [
    ApiKey.AlterClientQuotas,
    ({ entries }) => ({ entries: (entries as List).map(({ entity }) => ({ entity })) }),
  ],
  [
    ApiKey.AlterUserScramCredentials,
    ({ deletions, upsertions }) => ({
      results: [...(deletions as List), ...(upsertions as List)].map((it) => ({
        user: it['name'],
      })),
    }),
  ],
  [
    ApiKey.ConsumerGroupDescribe,
    ({ groupIds }) => ({ groups: (groupIds as string[]).map((groupId) => ({ groupId })) }),
  ],
]);

/** Whether responses of the API have an error for each item of the request, and none for the whole request. */
export const isRefusedByItem = (apiKey: number): boolean => ITEMS.has(apiKey);

export const refusalOf = (response: Message, requested: unknown, refusal: Refusal): unknown =>
  filled(response.shape(), refusal, ITEMS.get(response.info.key!)?.(requested as Fields) ?? {});

const filled = (shape: fields.Shape, refusal: Refusal, given: Fields): Fields =>
  Object.fromEntries(
    Object.entries(shape).map(([name, field]) => {
      if (name === 'errorCode' || name === 'errorMessage') return [name, refusal[name]];
      const value = given[name] ?? defaultOf(field);
      const { kind } = field;
      const isList =
        Array.isArray(value) && kind.type === 'array' && kind.element.type === 'struct';
      if (!isList) return [name, value];
      const { shape: inner } = kind.element as { readonly shape: fields.Shape };
      return [name, (value as List).map((it) => filled(inner, refusal, it))];
    }),
  );
