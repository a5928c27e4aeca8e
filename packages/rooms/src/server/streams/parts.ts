import type { RecheckOptions } from '../rechecks/api.ts';
import type { Services } from '../services.ts';
import type { FollowedStreams } from './followed-streams.ts';
import type { Lifetimes } from './lifetimes.ts';
import type { StreamReader } from './stream-reader.ts';
import type { Sources } from './forks.ts';

/** What all visits of a server share. */
export interface VisitParts {
  readonly services: Services;
  readonly streams: FollowedStreams;
  readonly reader: StreamReader;
  readonly lifetimes: Lifetimes;
  readonly sources: Sources;
  readonly visits: Set<{ recheck(selection: RecheckOptions): void; end(): void }>;
  /** How many of them get records. */
  readers: number;
}
