/**
 * A link copies topics between this cluster and another one. `LinkRunner` is the interface through which the broker
 * starts a link. Each direction of copying needs its own implementation. So far, only copying into this cluster is
 * implemented (copying-link.ts).
 */
import type { LinkNode } from '../../metadata/nodes.ts';
import type { RunningLink } from './running-link.ts';
import type { LinkServices } from './services.ts';

export interface LinkRunner {
  /** Rejects with the reason if the link cannot run with its configuration. Does not wait for the other cluster. */
  check(link: LinkNode): Promise<void>;
  run(services: LinkServices, link: LinkNode): Promise<RunningLink>;
}
