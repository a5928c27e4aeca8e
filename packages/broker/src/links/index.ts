/**
 * Entry point for links, which copy topics between clusters. The code that does the copying has its own entry point,
 * `@odradek/broker/copying-links`. A broker loads that second entry point on demand, so a broker without links never
 * loads it.
 */
export { LinkManager, type LinkManagerOptions } from './link-manager.ts';
export type { LinkRunner } from './link-runner.ts';
export type { LinkSource, OpenLinkSource, SourceOffset } from './link-source.ts';
export type * from './running-link.ts';
export type { LinkDirection, LinkNode } from '../metadata/nodes.ts';
