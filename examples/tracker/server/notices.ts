/** Fills the inboxes. A handler may be called again for the same write, so each notice has an idempotency key. */
import type { HandledWrite, HandlerContext } from 'odradek/app';
import {
  BOARD,
  comments,
  inboxOf,
  issues,
  notices,
  people,
  roomOfIssue,
} from '../shared/topics.ts';
import type { Comment, Issue } from '../shared/topics.ts';

const HOUR_MS = 3_600_000;

/** No quota stops a handler. So only people get a notice, and at most one in an hour for each issue. */
export async function tellAssignee(
  { key: issueId, value }: HandledWrite<Issue>,
  { room }: HandlerContext,
): Promise<void> {
  const assignment = value?.assignment;
  if (!issueId || !assignment || assignment.to === assignment.by) return;
  if ((await room(BOARD).get(people, assignment.to)) === undefined) return;
  await room(inboxOf(assignment.to)).publish(notices, {
    value: { kind: 'assigned', issueId, by: assignment.by },
    // The key is the same for later changes of the issue, until it is assigned anew.
    idempotencyKey: `${issueId} ${Math.floor(assignment.atMs / HOUR_MS)}`,
  });
}

/** Tells the issue's creator and assignee, and the authors of the last comments. */
export async function tellFollowers(
  write: HandledWrite<Comment>,
  { room }: HandlerContext,
): Promise<void> {
  if (write.type !== 'written' || write.author === null) return;
  const issueId = write.room.slice(roomOfIssue('').length);
  const issue = (await room(BOARD).get(issues, issueId))?.value;
  // An issue that has not arrived has no followers. It may never arrive, and waiting would hold up other rooms.
  if (issue === undefined) return;
  const earlier = await room(write.room).read(comments, { before: write.offset });
  const followers = [issue.creator, issue.assignment?.to, ...earlier.map(({ author }) => author)];
  for (const userId of new Set(followers))
    if (userId && userId !== write.author)
      await room(inboxOf(userId)).publish(notices, {
        value: { kind: 'commented', issueId, by: write.author },
        idempotencyKey: write.id,
      });
}
