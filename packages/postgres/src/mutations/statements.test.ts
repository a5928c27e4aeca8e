import { expect, it } from 'vitest';
import { statementsOf } from './statements.ts';

it.each([
  ['BEGIN', { kind: 'begin' }],
  ['/* a /* b; */ */ Begin -- c\n Work;', { kind: 'begin' }],
  [
    'start transaction isolation level serializable, read only not deferrable',
    { kind: 'begin', isolation: 'serializable', access: 'read only' },
  ],
  [
    'SET TRANSACTION ISOLATION LEVEL REPEATABLE READ',
    { kind: 'set', isolation: 'repeatable read' },
  ],
  [';end transaction and no chain', { kind: 'commit', isChained: false }],
  ['commit/**/and chain', { kind: 'commit', isChained: true }],
  ['ABORT', { kind: 'rollback', isChained: false }],
  ['rollback work to "a;b"', { kind: 'rollback to' }],
  ["prepare transaction 'a'", { kind: 'forbidden' }],
  ["commit prepared 'a'", { kind: 'forbidden' }],
  ['close all', { kind: 'forbidden' }],
])('recognises %s', (text, control) => {
  expect(statementsOf(text).map((part) => part.control)).toEqual([control]);
});

it.each([
  "select 'a''; commit', \"b;\"",
  "select E'a''\\'; commit'",
  "select date'\\'",
  'do $A$ begin $a$; commit; end $A$',
  'select $$;$$, a$b$, $1',
  'select 1 -- ; commit\n',
  'create rule r as on insert to t do (select 1; select 2)',
  'create function f() returns int begin atomic select case when true then 1 end; end',
])('finds the end of %s', (text) => {
  expect(statementsOf(`${text};select 2`)).toEqual([{ text }, { text: 'select 2' }]);
});

it.each(["select '; commit", '/* ; commit', 'select $a$; commit'])(
  'leaves %s to Postgres',
  (text) => {
    expect(statementsOf(text)).toEqual([{ text }]);
  },
);
