/** The app's data, for the page and the server. */
import { isFileRef, table, topic, words, type FileRef } from 'odradek/app';
import * as z from 'zod/mini';

/** The room with `issues` and `people`. */
export const BOARD = 'board';
/** The room with the `comments` and the description of one issue. */
export const roomOfIssue = (issueId: string): string => `issue/${issueId}`;
/** The room with a user's `notices`. */
export const inboxOf = (userId: string): string => `inbox/${userId}`;

export const STATUSES = ['backlog', 'todo', 'doing', 'done'] as const;
export const PRIORITIES = ['low', 'normal', 'high', 'urgent'] as const;
export const NAME_LENGTH_MAX = 60;
export const TITLE_LENGTH_MAX = 200;
export const LABEL_LENGTH_MAX = 24;
export const LABELS_MAX = 8;
export const COMMENT_LENGTH_MAX = 4000;
export const IMAGES_MAX = 10;
export const IMAGE_TYPES = ['image/png', 'image/jpeg', 'image/gif', 'image/webp', 'image/avif'];
const IMAGE_MEGABYTES_MAX = 10;

export const Id = z.string().check(z.regex(/^[\w-]{1,64}$/));
const text = (lengthMax: number): z.ZodMiniString<string> =>
  z.string().check(z.regex(/\S/), z.maxLength(lengthMax));

export const Label = text(LABEL_LENGTH_MAX);

export const Issue = z.strictObject({
  /** Null until the server has given one. */
  number: z.nullable(z.int()),
  title: text(TITLE_LENGTH_MAX),
  status: z.enum(STATUSES),
  rank: z.string(),
  priority: z.enum(PRIORITIES),
  labels: z.array(Label),
  creator: Id,
  createdMs: z.number(),
  assignment: z.nullable(z.strictObject({ to: Id, by: Id, atMs: z.number() })),
  voters: z.array(Id),
  isArchived: z.boolean(),
});
export type Issue = z.infer<typeof Issue>;
export type Status = Issue['status'];
export type Priority = Issue['priority'];

export interface Member {
  readonly id: string;
  readonly name?: string | undefined;
  /** Only the server knows it. */
  readonly isGuest?: boolean;
}

export const maySee = (issue: Issue, user: Member): boolean =>
  !user.isGuest || issue.creator === user.id;

const Person = z.strictObject({ name: z.string(), isGuest: z.optional(z.boolean()) });

/** The page asks before it takes an image, and the server before it accepts the comment. */
export function problemOfImage({ type, size }: Pick<FileRef, 'type' | 'size'>): string | undefined {
  if (!IMAGE_TYPES.includes(type)) return 'use PNG, JPEG, GIF, WebP or AVIF';
  return size > IMAGE_MEGABYTES_MAX * 1e6
    ? `an image may have ${IMAGE_MEGABYTES_MAX} MB`
    : undefined;
}

const Comment = z
  .strictObject({
    text: z.string().check(z.maxLength(COMMENT_LENGTH_MAX)),
    images: z.array(z.custom<FileRef>(isFileRef)).check(z.maxLength(IMAGES_MAX)),
  })
  .check(z.refine((it) => /\S/.test(it.text) || it.images.length > 0, 'the comment is empty'));
export type Comment = z.infer<typeof Comment>;

const Notice = z.strictObject({
  kind: z.enum(['assigned', 'commented', 'reminder']),
  issueId: Id,
  by: z.optional(Id),
});
export type Notice = z.infer<typeof Notice>;

export const issues = topic('issues', {
  value: Issue,
  keep: 'latest',
  version: 2,
  migrate: { 2: { add: { labels: [] } } },
  indexes: {
    byColumn: ['isArchived', 'status', 'rank'],
    byLabel: ['labels[]', 'isArchived', 'status', 'rank'],
    byText: [words('title', 'labels[]'), 'isArchived', 'status', 'rank'],
    byNumber: ['number'],
  },
});
/** A table of `issues`, so that one mutation can change both. */
export const counters = table(issues, 'counters', { value: z.int() });
/** A table of `issues`, so that a query can bring an issue together with its assignee. */
export const people = table(issues, 'people', { value: Person });
/** Earlier versions of the tracker kept the names here. The server copies them into `people`. */
export const formerPeople = topic('people', { value: Person, keep: 'latest' });
export const comments = topic('comments', {
  value: Comment,
  keep: 'forever',
  version: 2,
  migrate: { 2: { add: { images: [] } } },
  files: ['images[]'],
});
export const notices = topic('notices', { value: Notice, keep: 'forever' });
/** The name of the topic in descriptions.ts. */
export const DESCRIPTIONS = 'descriptions';
