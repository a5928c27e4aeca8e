/**
 * A link copies topics between two clusters (docs/links.md). This module checks whether any link that is configured in
 * this cluster copies a given topic into this cluster. The copy need not exist yet.
 */
import type { LinkNode } from '../metadata/nodes.ts';
import { topicSelector } from './topic-patterns.ts';

export const isCopiedByLink = (topic: string, links: ReadonlyMap<string, LinkNode>): boolean =>
  [...links.values()].some(
    (link) =>
      link.direction === 'from' && link.finished === undefined && topicSelector(link.topics)(topic),
  );
