/** What the user has chosen in the filter bar, and which issues that means. */
import type { RowFilter } from 'odradek/app';
import type { Issue, Priority, Status } from '../../shared/topics.ts';

/** In place of an assignee's id, which cannot have a space. */
export const NOBODY = 'no one';

export interface BoardFilter {
  readonly search: string;
  /** An issue must have all of them. */
  readonly labels: readonly string[];
  /** An empty text stands for any. */
  readonly assignee: string;
  readonly priority: Priority | '';
}

export const NO_FILTER: BoardFilter = { search: '', labels: [], assignee: '', priority: '' };

export const isFiltering = ({ search, labels, assignee, priority }: BoardFilter): boolean =>
  Boolean(search.trim() || labels.length || assignee || priority);

function conditionsOf({ labels, assignee, priority }: BoardFilter): RowFilter<Issue> {
  return {
    ...(labels.length > 0 && { labels: { hasEvery: labels } }),
    ...(assignee && (assignee === NOBODY ? { assignment: null } : { 'assignment.to': assignee })),
    ...(priority && { priority }),
  };
}

/** The issues of one column, or of all. The index is the one that leaves the server the fewest rows to read. */
export function matching(chosen: BoardFilter, status?: Status) {
  const where = { isArchived: false, ...(status && { status }) };
  const filter = conditionsOf(chosen);
  const search = chosen.search.trim();
  const [label] = chosen.labels;
  if (/^#\d+$/.test(search))
    return {
      index: 'byNumber',
      where: { number: Number(search.slice(1)) },
      filter: { ...filter, ...where },
    } as const;
  if (search) return { index: 'byText', where: { words: search, ...where }, filter } as const;
  if (label) return { index: 'byLabel', where: { labels: label, ...where }, filter } as const;
  return { index: 'byColumn', where, filter } as const;
}
