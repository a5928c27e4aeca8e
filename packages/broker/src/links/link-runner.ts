/**
 * A link copies topics between this cluster and another one. `LinkRunner` is the interface through which the broker
 * starts a link, and each direction of copying needs its own implementation. The only one so far (copying-link.ts)
 * copies from the other cluster to this one.
 */
import type { LinkNode } from '../metadata/nodes.ts';
import type { BrokerServices } from '../services.ts';
import type { RunningLink } from './running-link.ts';

export interface LinkRunner {
  /** Rejects with the reason if the link cannot run with its configuration. Does not wait for the other cluster. */
  check(link: LinkNode): Promise<void>;
  run(services: BrokerServices, link: LinkNode): Promise<RunningLink>;
}
