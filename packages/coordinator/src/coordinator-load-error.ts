/**
 * A coordinator throws this error if it cannot read a partition of its internal topic, such as `__consumer_offsets`.
 * Until the partition is loaded again, requests that need this partition are answered with NOT_COORDINATOR.
 */
export class CoordinatorLoadError extends Error {
  override readonly name = 'CoordinatorLoadError';
}
