export { BatchVerdict, markOf, verdictOn } from './batch-mark.ts';
export type { MarkedBatch } from './batch-mark.ts';
export { BatchView, boundsAt, incrementSequence } from './batch-view.ts';
export type { BatchBounds } from './batch-view.ts';
export { batchesIn, completeBatchAt } from './batches.ts';
export { buildBatch } from './build-batch.ts';
export type { BatchInput, HeaderInput, RecordInput, RecordWithTexts } from './build-batch.ts';
export { endTxnMarker, parseEndTxnMarker } from './control-records.ts';
export type { EndTxnKind, EndTxnMarker } from './control-records.ts';
export type { Compress, CompressionName, Decompress } from './codecs.ts';
export {
  BATCH_HEADER_BYTES,
  CONTROL_BIT,
  LENGTH_OVERHEAD_BYTES,
  MAGIC_V2,
  NO_SEQUENCE,
} from './layout.ts';
export { MalformedBatch } from './malformed-batch.ts';
export { recordsIn } from './records-in.ts';
export type { RecordHeader, RecordView } from './records-in.ts';
export {
  isCrcValid,
  moveBatch,
  setBaseOffset,
  setLeaderEpoch,
  setLogAppendTime,
  setMaxTimestamp,
} from './stamps.ts';
export { validateBatch } from './validate-batch.ts';
export type { BatchAcceptance, BatchValidation, ValidationOptions } from './validate-batch.ts';
export type { BatchRefusal, RecordError } from './validate-header.ts';
export { filterBatch } from './filter-batch.ts';
export type { FilteredBatch, FilterOptions } from './filter-batch.ts';
export { varlongBytes, writeVarlong } from './varint.ts';
