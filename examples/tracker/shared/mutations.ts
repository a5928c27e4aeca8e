/** How issues change. The page runs this as a prediction, and the server decides, with or without Postgres. */
import { mutation, refuse, type Refusal } from 'odradek/app';
import * as z from 'zod/mini';
import { isRank } from './ranks.ts';
import { Id, Issue, LABELS_MAX, Label, counters, issues, maySee, type Member } from './topics.ts';

const { title, status, priority } = Issue.shape;
const rank = z.string().check(z.refine(isRank));

const Draft = z.strictObject({ id: Id, title, status, rank });
export type Draft = z.infer<typeof Draft>;

const Change = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('move'), status, rank }),
  z.strictObject({ type: z.literal('rename'), title }),
  z.strictObject({ type: z.literal('prioritize'), priority }),
  z.strictObject({ type: z.literal('label'), label: Label, isOn: z.boolean() }),
  z.strictObject({ type: z.literal('assign'), to: z.nullable(Id) }),
  z.strictObject({ type: z.literal('vote'), isFor: z.boolean() }),
  z.strictObject({ type: z.literal('archive') }),
  z.strictObject({ type: z.literal('restore') }),
]);
export type Change = z.infer<typeof Change>;

export interface Cause {
  readonly user: Member;
  readonly timestampMs: number;
}

export const EXISTS: Refusal = refuse('this issue exists already');

export function created(draft: Draft, number: number | null, { user, timestampMs }: Cause): Issue {
  return {
    number,
    title: draft.title,
    status: draft.status,
    rank: draft.rank,
    priority: 'normal',
    labels: [],
    creator: user.id,
    createdMs: timestampMs,
    assignment: null,
    voters: [],
    isArchived: false,
  };
}

/** Anybody can take an issue, so an assignee counts only if the creator has chosen them. */
export const mayArchive = ({ creator, assignment }: Issue, userId: string): boolean =>
  userId === creator || (userId === assignment?.to && assignment.by === creator);

export function changed(
  issue: Issue | undefined,
  change: Change,
  { user, timestampMs }: Cause,
): Issue | Refusal {
  if (issue === undefined || !maySee(issue, user)) return refuse('this issue does not exist');
  if (issue.isArchived && change.type !== 'restore') return refuse('the issue was archived');
  switch (change.type) {
    case 'move':
      return { ...issue, status: change.status, rank: change.rank };
    case 'rename':
      return { ...issue, title: change.title };
    case 'prioritize':
      return { ...issue, priority: change.priority };
    case 'label': {
      const others = issue.labels.filter((label) => label !== change.label);
      if (!change.isOn) return { ...issue, labels: others };
      if (others.length >= LABELS_MAX) return refuse(`an issue may have ${LABELS_MAX} labels`);
      return { ...issue, labels: [...others, change.label].toSorted() };
    }
    case 'assign': {
      const { to } = change;
      return { ...issue, assignment: to === null ? null : { to, by: user.id, atMs: timestampMs } };
    }
    case 'vote': {
      const others = issue.voters.filter((id) => id !== user.id);
      return { ...issue, voters: change.isFor ? [...others, user.id] : others };
    }
    case 'archive':
      if (!mayArchive(issue, user.id))
        return refuse('only its creator, or whom they have assigned it to, may archive it');
      return { ...issue, isArchived: true };
    case 'restore':
      return { ...issue, isArchived: false };
  }
}

export const createIssue = mutation('createIssue', {
  topic: issues,
  args: Draft,
  async run(tx, draft) {
    // A page cannot know which ids and numbers others have taken.
    if (!tx.isServer) return tx.set(draft.id, created(draft, null, tx));
    if (await tx.get(draft.id)) return EXISTS;
    let last = await tx.table(counters).get('issues');
    if (last === undefined) {
      // The board may have issues that are older than the counter.
      const [highest] = (await tx.query({ index: 'byNumber', order: 'desc', limit: 1 })).values();
      last = highest?.number ?? 0;
    }
    await tx.table(counters).set('issues', last + 1);
    return tx.set(draft.id, created(draft, last + 1, tx));
  },
});

export const changeIssue = mutation('changeIssue', {
  topic: issues,
  args: z.strictObject({ id: Id, change: Change }),
  async run(tx, { id, change }) {
    const result = changed(await tx.get(id), change, tx);
    return 'refused' in result ? result : tx.set(id, result);
  },
});
