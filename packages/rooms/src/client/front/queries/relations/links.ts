/** Reads the summary of a relation's answer. */
import { partOfLink, type LinkSummary, type Step } from '../../../../queries/relations/steps.ts';
import { partsOf, valueOfPart } from '../../../../queries/index-key.ts';
import { isWithin, withPrefixes, type IndexRange } from '../../../../queries/ranges.ts';
import { rangesUpTo, type KnownLinks } from '../coverage.ts';

/** The result reads a list again only if it is another than last time. */
export function linksReaderOf(step: Step): (links: readonly LinkSummary[]) => KnownLinks {
  let last: readonly [readonly LinkSummary[], KnownLinks] | undefined;
  return (links) => {
    if (last?.[0] !== links) last = [links, knownLinksOf(step, links)];
    return last[1];
  };
}

function knownLinksOf(step: Step, links: readonly LinkSummary[]): KnownLinks {
  let ranges: readonly IndexRange[] | undefined;
  const covered = {
    ...step,
    // They are needed only for a link or a query that has no answer of its own.
    get ranges(): readonly IndexRange[] {
      return (ranges ??= rangesOf(step, links));
    },
  };
  const byLink = new Map(links as [string, number | string | undefined][]);
  function covers(indexKey: string): boolean {
    // A value of another type than the link's lies outside of that link's ranges.
    const link = `${valueOfPart(partsOf(indexKey)[0]!)}`;
    return byLink.has(link) && isWithin(rangesOf(step, [[link, byLink.get(link)!]]), indexKey);
  }
  return { covered, covers, byLink };
}

const rangesOf = (step: Step, links: readonly LinkSummary[]): IndexRange[] =>
  links
    .flatMap(([link, last]): readonly IndexRange[] =>
      typeof last === 'number'
        ? []
        : withPrefixes([partOfLink(step, link)], rangesUpTo(step, last)),
    )
    .filter(([from, to]) => from < to)
    .sort(([one], [other]) => (one < other ? -1 : 1));
