/**
 * A coordinator throws this error if it cannot load a partition of its internal topic, such as `__consumer_offsets`.
 * Until a later attempt succeeds, requests that need this partition are answered with NOT_COORDINATOR.
 */
export class CoordinatorLoadError extends Error {
  override readonly name = 'CoordinatorLoadError';
}
