/** Reads the summary of a relation's answer. */
import { partOfLink, type LinkSummary, type Step } from '../../../../queries/relations/steps.ts';
import { withPrefixes, type IndexRange } from '../../../../queries/ranges.ts';
import { rangesUpTo, type KnownLinks } from '../coverage.ts';

export function knownLinksOf(step: Step, links: readonly LinkSummary[]): KnownLinks {
  const ranges = links
    .flatMap(([link, last]): readonly IndexRange[] =>
      typeof last === 'number'
        ? []
        : withPrefixes([partOfLink(step, link)], rangesUpTo(step, last)),
    )
    .filter(([from, to]) => from < to)
    .sort(([one], [other]) => (one < other ? -1 : 1));
  const byLink = new Map(links.map(([link, countOrLast]) => [link, countOrLast]));
  return { covered: { ...step, ranges }, byLink };
}
