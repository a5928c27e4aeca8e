export type StreamProblem =
  | 'Unauthenticated'
  | 'NotAllowed'
  | 'Invalid'
  | 'TooLarge'
  | 'RateLimited'
  | 'Missing'
  /** The stream, or the records at an offset, were deleted. */
  | 'Gone'
  | 'Conflict'
  | 'Closed'
  | 'StaleEpoch'
  | 'SequenceGap'
  /** A write may have been appended or not. */
  | 'Unavailable';
