/**
 * Declares the parts of the client that both consumers and queues (share groups, KIP-932) use.
 *
 * A web page downloads the queue code separately, when it first uses a queue. That code receives the shared parts as an
 * argument. If it imported them, bundlers would move them into a chunk of their own, and pages without queues would
 * have to download one more file.
 */
import type { prepareCodecs } from '../codecs.ts';
import type { Fetched } from '../consumer/fetched.ts';
import type { LeaderSearch } from '../leader-search.ts';

export interface ClientParts {
  readonly Fetched: typeof Fetched;
  readonly LeaderSearch: typeof LeaderSearch;
  readonly prepareCodecs: typeof prepareCodecs;
}
