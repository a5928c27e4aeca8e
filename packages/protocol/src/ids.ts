/**
 * Defines branded number types for offsets, file positions, epochs and ids, so that the compiler rejects, for example,
 * a file position where an offset is expected. Functions such as `offset()` cast a plain number to one of these types
 * without checking it.
 */
type Brand<Name extends string> = number & { readonly __brand: Name };

/** Position of a record in a partition, counted in records since the partition was created. */
export type Offset = Brand<'Offset'>;
/** Position of a byte in a file. */
export type Position = Brand<'Position'>;
/** Increases with each new leader of a partition or of the metadata quorum. */
export type LeaderEpoch = Brand<'LeaderEpoch'>;
export type NodeId = Brand<'NodeId'>;
export type ProducerId = Brand<'ProducerId'>;
/** An int16 that increases to fence older instances of the producer. */
export type ProducerEpoch = Brand<'ProducerEpoch'>;

export const offset = (value: number): Offset => value as Offset;
export const position = (value: number): Position => value as Position;
export const leaderEpoch = (value: number): LeaderEpoch => value as LeaderEpoch;
export const nodeId = (value: number): NodeId => value as NodeId;
export const producerId = (value: number): ProducerId => value as ProducerId;
export const producerEpoch = (value: number): ProducerEpoch => value as ProducerEpoch;

export const NO_LEADER_EPOCH: LeaderEpoch = leaderEpoch(-1);
export const NO_PRODUCER_ID: ProducerId = producerId(-1);
/**
 * All room servers append under this id, and compete for its sequence numbers. No cluster hands it out, because ids
 * count up from far below.
 */
export const SHARED_PRODUCER_ID = 0x1f_6f64_7261_6465 as ProducerId;

/**
 * A UUID as 32 lower-case hex digits. The code uses it for topic ids and directory ids. The protocol uses 16 bytes;
 * files and messages use `uuidToBase64`.
 */
export type Uuid = string & { readonly __brand: 'Uuid' };
export const ZERO_UUID = '00000000000000000000000000000000' as Uuid;
