/**
 * Lists the APIs whose answers can contain data that was written while the request waited. The rights of the client can
 * end in that time, so the connection checks them again before such an answer leaves (`AccessControl.release`).
 */
import { ApiKey, ZERO_UUID, type Uuid } from '@odradek/protocol';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { Fields, List } from './rule.ts';

export interface Delivery {
  /** Whether the answer contains records or nodes. */
  hasData(answer: Fields): boolean;
  /** The topics whose records the answer contains. A topic that was deleted has no name. */
  topicsIn(
    answer: Fields,
    image: Pick<MetadataImage, 'topicsById'>,
  ): readonly (string | undefined)[];
}

interface TopicAnswer {
  readonly topic?: string;
  readonly topicId?: Uuid;
  readonly partitions: readonly { readonly records?: { readonly length: number } | null }[];
}

const withRecords = (answer: Fields): readonly TopicAnswer[] =>
  (answer['responses'] as readonly TopicAnswer[]).filter(({ partitions }) =>
    partitions.some(({ records }) => (records?.length ?? 0) > 0),
  );

const records: Delivery = {
  hasData: (answer) => withRecords(answer).length > 0,
  topicsIn: (answer, image) =>
    withRecords(answer).map(({ topic, topicId = ZERO_UUID }) =>
      topicId === ZERO_UUID ? topic : image.topicsById.get(topicId)?.name,
    ),
};

/** The request names the nodes, so the API's rule in table.ts checks them. */
const nodesIn = (list: string): Delivery => ({
  hasData: (answer) => (answer[list] as List).length > 0,
  topicsIn: () => [],
});

export const deliveries: ReadonlyMap<number, Delivery> = new Map([
  [ApiKey.Fetch, records],
  [ApiKey.ShareFetch, records],
  [ApiKey.ReadTree, nodesIn('results')],
  [ApiKey.WatchTree, nodesIn('changes')],
]);
