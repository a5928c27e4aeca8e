/**
 * Declares the parts of the client that both consumers and queues (share groups, KIP-932) use. The code for queues is a
 * separate download, which a web page loads when it first uses a queue. The code for queues receives the common parts
 * as an argument. If the code for queues imported the common parts, bundlers would move these parts into a file of
 * their own. Pages without queues would then have to download one more file.
 */
import type { prepareCodecs } from '../codecs.ts';
import type { Fetched } from '../consumer/fetched.ts';
import type { LeaderSearch } from '../leader-search.ts';

export interface ClientParts {
  readonly Fetched: typeof Fetched;
  readonly LeaderSearch: typeof LeaderSearch;
  readonly prepareCodecs: typeof prepareCodecs;
}
