/**
 * Declares the parts of the client that are used both by consumers and by queues (share groups, KIP-932). The queue
 * code receives these parts as an argument instead of importing them.
 *
 * The reason is bundling. A web page loads the queue code on demand. If that code imported the shared parts, bundlers
 * would split them into a separate chunk, and even pages without queues would have to download one more file.
 */
import type { prepareCodecs } from '../records/codecs.ts';
import type { Fetched } from '../consumer/fetched.ts';
import type { LeaderSearch } from '../cluster/leader-search.ts';

export interface ClientParts {
  readonly Fetched: typeof Fetched;
  readonly LeaderSearch: typeof LeaderSearch;
  readonly prepareCodecs: typeof prepareCodecs;
}
