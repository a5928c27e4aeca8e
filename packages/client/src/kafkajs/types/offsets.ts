/**
 * KafkaJS's types for topics, partitions and offsets. Offsets are decimal strings. A committed offset of `"-1"` means
 * that no offset has been committed.
 */

export type TopicPartition = { topic: string; partition: number };
export type TopicPartitions = { topic: string; partitions: number[] };
export type TopicPartitionOffset = TopicPartition & { offset: string };
export type TopicPartitionOffsetAndMetadata = TopicPartitionOffset & { metadata?: string | null };
export interface PartitionOffset {
  partition: number;
  offset: string;
}
export type SeekEntry = PartitionOffset;
export interface TopicOffsets {
  topic: string;
  partitions: PartitionOffset[];
}
export interface Offsets {
  topics: TopicOffsets[];
}
export interface OffsetsByTopicPartition {
  topics: TopicOffsets[];
}
export type FetchOffsetsPartition = PartitionOffset & { metadata: string | null };
