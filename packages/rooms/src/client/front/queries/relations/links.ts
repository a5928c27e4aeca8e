/** Reads the summary of a relation's answer. */
import {
  OF_ROW,
  partOfLink,
  type LinkSummary,
  type Step,
} from '../../../../queries/relations/steps.ts';
import { partsOf, valueOfPart } from '../../../../queries/index-key.ts';
import { isWithin, withPrefixes, type IndexRange } from '../../../../queries/ranges.ts';
import { rangesUpTo, type KnownLinks } from '../coverage.ts';

/** The result reads a list again only if it is another than last time, or names a row. */
export function linksReaderOf(
  step: Step,
  indexKeyAt: (storedKey: string) => string | undefined,
): (links: readonly LinkSummary[]) => KnownLinks {
  let last: readonly [readonly LinkSummary[] | undefined, KnownLinks] | undefined;
  return (links) => {
    if (last?.[0] === links) return last[1];
    let reusable: typeof links | undefined = links;
    const whole = links.flatMap((it): LinkSummary[] => {
      const [link, end] = it;
      if (`${end}`[0] !== OF_ROW) return [it];
      reusable = undefined;
      const indexKey = indexKeyAt((end as string).slice(1));
      // Without that row, the answer proves nothing about the link.
      return indexKey ? [[link, indexKey.slice(partOfLink(step, link).length)]] : [];
    });
    last = [reusable, knownLinksOf(step, whole)];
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
