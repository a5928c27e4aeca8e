/** The rules. Everybody with an account belongs to the one team, or is its guest. */
import { defineApp, refuse } from 'odradek/app';
import type { App, AppRequest, Mutation, Verdict } from 'odradek/app';
import { descriptions } from '../shared/descriptions.ts';
import { changeIssue, createIssue } from '../shared/mutations.ts';
import { ReminderEvent, reminders } from '../shared/reminder.ts';
import {
  BOARD,
  Id,
  comments,
  counters,
  formerPeople,
  issues,
  maySee,
  notices,
  people,
  problemOfImage,
} from '../shared/topics.ts';
import type { Issue, Member } from '../shared/topics.ts';
import { tellAssignee, tellFollowers } from './notices.ts';

export interface AppParts {
  readonly authenticate: (request: AppRequest) => Promise<Member | undefined>;
  readonly findIssue: (id: string) => Promise<{ readonly value: Issue } | undefined>;
  /** In place of those that the page predicts with. */
  readonly mutations?: readonly Mutation[] | undefined;
  readonly origins?: readonly string[];
}

const isId = (text: string): boolean => Id.safeParse(text).success;

const byItsAuthor = (
  user: Member,
  { previous }: { previous: { author: string | null } },
): Verdict => previous.author === user.id || refuse('only its author may change a comment');

export function appOf({
  mutations = [createIssue, changeIssue],
  findIssue,
  ...options
}: AppParts): App {
  async function mayDiscuss(user: Member, { id }: { id: string }): Promise<boolean> {
    // The issue need not exist yet: a page that was offline sends to all its rooms at once.
    if (!user.isGuest || !isId(id)) return isId(id);
    const issue = await findIssue(id);
    // After an exception, writes wait, and the rule is asked again.
    if (issue === undefined) throw new Error(`the issue ${id} has not arrived yet`);
    return maySee(issue.value, user);
  }

  return defineApp({
    ...options,
    topics: { issues, counters, people, formerPeople, comments, descriptions, notices },
    actors: [reminders],
    // A room takes far more than a user, so that nobody can fill the board alone.
    limits: { user: { storedBytes: 500_000_000 }, roomStoredBytes: 10_000_000_000 },
    rooms: {
      [BOARD]: {
        read: () => true,
        view: { issues: (user, { value }) => maySee(value, user), counters: () => false },
        mutations,
        presence: true,
      },
      'issue/:id': {
        read: mayDiscuss,
        write: { comments: () => true, descriptions: () => true },
        attach(_, { file }) {
          const problem = problemOfImage(file);
          return problem === undefined || refuse(problem);
        },
        edit: { comments: byItsAuthor },
        remove: { comments: byItsAuthor },
        presence: true,
      },
      'inbox/:owner': { read: (user, { owner }) => user.id === owner },
      'reminder/:owner/:issue': {
        read: (user, { owner, issue }) => user.id === owner && isId(issue),
        send: (_, { event }) => ReminderEvent.safeParse(event).success,
      },
    },
    handlers: {
      assignments: { topic: 'issues', handle: tellAssignee },
      replies: { topic: 'comments', handle: tellFollowers },
    },
  });
}

/** For `odradek room import` and `room check`, which need only its topics. It signs nobody in. */
export const app: App = appOf({
  authenticate: async () => undefined,
  findIssue: async () => undefined,
});
