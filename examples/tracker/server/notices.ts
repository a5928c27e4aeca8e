/** Fills the inboxes. A handler may be called again for the same write, so each notice has an idempotency key. */
import type { HandledWrite, HandlerContext } from 'odradek/app';
import { BOARD, comments, inboxOf, issues, notices, roomOfIssue } from '../shared/topics.ts';
import type { Comment, Issue } from '../shared/topics.ts';

export async function tellAssignee(
  { key: issueId, value }: HandledWrite<Issue>,
  { room }: HandlerContext,
): Promise<void> {
  const assignment = value?.assignment;
  if (!issueId || !assignment || assignment.to === assignment.by) return;
  await room(inboxOf(assignment.to)).publish(notices, {
    value: { kind: 'assigned', issueId, by: assignment.by },
    // The key is the same for later changes of the issue, until it is assigned anew.
    idempotencyKey: `${issueId} ${assignment.atMs}`,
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
  // After an exception, the handler is called again later.
  if (issue === undefined) throw new Error(`the issue ${issueId} has not arrived yet`);
  const earlier = await room(write.room).read(comments, { before: write.offset });
  const followers = [issue.creator, issue.assignment?.to, ...earlier.map(({ author }) => author)];
  for (const userId of new Set(followers))
    if (userId && userId !== write.author)
      await room(inboxOf(userId)).publish(notices, {
        value: { kind: 'commented', issueId, by: write.author },
        idempotencyKey: write.id,
      });
}
