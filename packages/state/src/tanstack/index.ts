export type { RefusedChange } from '../refused-change.ts';
export type { RoomBus, StateBus } from '../state-bus.ts';
export type { RowFormat } from '../table/row-codec.ts';
export { topicCollection } from './topic-collection.ts';
export type {
  RoomCollectionOptions,
  RoomRow,
  TopicCollectionConfig,
  TopicCollectionOptions,
  TopicCollectionUtils,
} from './topic-collection.ts';
