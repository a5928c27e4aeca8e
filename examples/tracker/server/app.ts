/** The rules. Everybody with an account belongs to the one team. */
import { defineApp, refuse } from 'odradek/app';
import type { App, AppRequest, Mutation, User, Verdict } from 'odradek/app';
import { descriptions } from '../shared/descriptions.ts';
import { changeIssue, createIssue } from '../shared/mutations.ts';
import { ReminderEvent, reminders } from '../shared/reminder.ts';
import { BOARD, Id, comments, issues, notices, people } from '../shared/topics.ts';
import { tellAssignee, tellFollowers } from './notices.ts';

export interface AppParts {
  readonly authenticate: (request: AppRequest) => Promise<User | undefined>;
  /** In place of those that the page predicts with. */
  readonly mutations?: readonly Mutation[] | undefined;
  readonly origins?: readonly string[];
}

const isId = (text: string): boolean => Id.safeParse(text).success;

const byItsAuthor = (user: User, { previous }: { previous: { author: string | null } }): Verdict =>
  previous.author === user.id || refuse('only its author may change a comment');

export function appOf({ mutations = [createIssue, changeIssue], ...options }: AppParts): App {
  return defineApp({
    ...options,
    topics: { issues, people, comments, descriptions, notices },
    actors: [reminders],
    rooms: {
      [BOARD]: { read: () => true, mutations, presence: true },
      'issue/:id': {
        // The issue need not exist yet: a page that was offline sends to all its rooms at once.
        read: (_, { id }) => isId(id),
        write: { comments: () => true, descriptions: () => true },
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
