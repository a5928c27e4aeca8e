import { topic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it, vi } from 'vitest';
import { ancestryOf } from '../../app/ancestry.ts';
import { childOf } from '../../app/child-of.ts';
import { defineApp } from '../../app/define-app.ts';
import { table } from '../../queries/table.ts';
import { storedKeyOf } from '../../queries/tables.ts';
import { recordKeyOf } from '../../records/keys.ts';
import { viewOf } from '../admission/views.ts';
import { LogRecord } from '../log/log-record.ts';
import { AncestorEffect } from './ancestor-effect.ts';

const ann = { id: 'ann' };
const bob = { id: 'bob' };
const issues = topic('issues', { keep: 'latest' });
const comments = table(issues, 'comments', { indexes: { byIssue: ['issue'] } });
const likes = table(issues, 'likes', { indexes: { byComment: ['comment'] } });

const rowOf = (key: string, value: object | null): LogRecord =>
  new LogRecord({
    offset: 1,
    timestampMs: 1,
    key: recordKeyOf('firm', key),
    value: value && utf8Encode(JSON.stringify(value)),
    headers: [],
  });

const OPEN = { owner: 'ann', isOpen: true };
const CLOSED = { owner: 'ann', isOpen: false };
const RENAMED = { ...OPEN, title: 'new' };

/** Users see their own issues. With `hasRule`, they see comments only while the issue is open. */
function start({ hasRule = true, hasView = true } = {}) {
  const isOwn = vi.fn<(user: { id: string }, row: { value: unknown }) => boolean>(
    (user, { value }) => Object(value).owner === user.id,
  );
  const isOpen = (_: unknown, { parent }: { parent: { value: unknown } }): boolean =>
    Object(parent.value).isOpen;
  const view = {
    ...(hasView && { issues: isOwn }),
    comments: childOf(issues, 'issue', hasRule ? isOpen : undefined),
    likes: childOf(comments, 'comment'),
  };
  const app = defineApp({
    topics: { issues, comments, likes },
    authenticate: () => ann,
    rooms: { firm: { read: () => true, view: view as never } },
  });
  const store = { rows: { get: () => rowOf('a', OPEN).toRow() } };
  const partition = { peek: (read: (it: typeof store) => unknown) => read(store) };
  const services = { app, logs: { of: () => ({ partition }) } } as never;
  const comment = rowOf(storedKeyOf('comments', 'c'), { issue: 'a' });
  // The server learns here which fields the rule reads.
  expect(viewOf(services, ann, 'firm', 'issues', 'comments')!(comment)).toBe(comment);
  isOwn.mockClear();

  /** The effect of an issue's change on the rows of `name`. Undefined stands for no row, and null for a tombstone. */
  function effectOn(name: string, ...values: (object | null | undefined)[]): AncestorEffect {
    const ancestry = ancestryOf(app, app.rulesOf('firm')!.view, name)!;
    const [before, after] = values.map((it) => (it === undefined ? undefined : rowOf('a', it)));
    const change = { before, after, level: ancestry.length - 1 };
    return new AncestorEffect(services, 'firm', ancestry, change as never);
  }
  return { effectOn, isOwn };
}

describe.each([comments.name, likes.name])('the change of an issue, for %s,', (name) => {
  it.each<[string, object | undefined, object | null, boolean, boolean]>([
    ['is created', undefined, OPEN, true, false],
    ['is deleted', OPEN, null, true, true],
    ['is given to the user', { owner: 'bob' }, OPEN, true, false],
    ['is taken from the user', OPEN, { owner: 'bob' }, true, true],
    ['stays hidden', { owner: 'bob', isOpen: true }, { owner: 'bob' }, false, false],
    ['changes in a field that the rule reads', OPEN, CLOSED, true, true],
    ['changes in another field', OPEN, RENAMED, false, true],
  ])('has the right effect if the issue %s', (_, before, after, reaches, wasShown) => {
    const effect = start().effectOn(name, before, after);
    expect([effect.reaches(ann), effect.wasShown(ann)]).toEqual([reaches, wasShown]);
  });

  it('reaches a resumed query in any field, but only if there is a rule', () => {
    expect(start().effectOn(name, OPEN, RENAMED).reaches(ann, true)).toBe(true);
    const effect = start({ hasRule: false }).effectOn(name, OPEN, CLOSED);
    expect([effect.reaches(ann), effect.reaches(ann, true)]).toEqual([false, false]);
  });
});

it('takes a parent without a view to be shown as long as it exists', () => {
  const { effectOn } = start({ hasRule: false, hasView: false });
  expect(effectOn(comments.name, OPEN, CLOSED).reaches(bob)).toBe(false);
  expect(effectOn(comments.name, OPEN, null).reaches(bob)).toBe(true);
});

it('asks the view about both versions of the parent once for each user', () => {
  const { effectOn, isOwn } = start();
  const effect = effectOn(comments.name, OPEN, CLOSED);
  expect([ann, bob, ann, bob].map((user) => effect.reaches(user))).toEqual([
    true,
    false,
    true,
    false,
  ]);
  expect(isOwn).toHaveBeenCalledTimes(4);
});
