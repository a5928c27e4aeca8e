/**
 * Contains old functions and constants that are still exported because existing programs may import them. This
 * repository does not need these exports any more.
 */
import { ApiKey } from './api-key.ts';
import { requestHeaderVersion } from './request-header.ts';
import { batchesIn } from './records/batches.ts';

export { AUTHORIZED_OPERATIONS_OMITTED } from './apis/common-fields.ts';
export { NO_TIMESTAMP_MS } from './records/layout.ts';
export { RECORD_ERRORS_MAX } from './records/validate-batch.ts';

/** Returns the total size of the complete batches from `start` on. */
export function completeBatchesBytes(bytes: Uint8Array, start = 0): number {
  let sizeBytes = 0;
  for (const batch of batchesIn(bytes, start)) sizeBytes += batch.sizeBytes;
  return sizeBytes;
}

/** Returns 0, or 1 for headers with tagged fields. */
export function responseHeaderVersion(apiKey: number, apiVersion: number): 0 | 1 {
  return apiKey !== ApiKey.ApiVersions && requestHeaderVersion(apiKey, apiVersion) === 2 ? 1 : 0;
}
