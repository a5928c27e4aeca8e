/**
 * Exports what a broker needs to manage cluster links, which copy topics between clusters. The code that does the
 * copying is in a separate module, `@odradek/broker/copying-links`, which is loaded on demand. A broker without links
 * never loads it.
 */
export { LinkManager, type LinkManagerOptions } from './link-manager.ts';
export type { LinkRunner } from './link-runner.ts';
export type { LinkSource, OpenLinkSource, SourceOffset } from './link-source.ts';
export type * from './running-link.ts';
export type { LinkDirection, LinkNode } from '../../metadata/nodes.ts';
