/**
 * A link copies topics between two clusters (docs/links.md). This module checks whether one of this cluster's links
 * imports a given topic, even if the local copy does not exist yet.
 */
import type { LinkNode } from '../metadata/nodes.ts';
import { topicSelector } from './topic-patterns.ts';

export const isCopiedByLink = (topic: string, links: ReadonlyMap<string, LinkNode>): boolean =>
  [...links.values()].some(
    (link) =>
      link.direction === 'from' && link.finished === undefined && topicSelector(link.topics)(topic),
  );
