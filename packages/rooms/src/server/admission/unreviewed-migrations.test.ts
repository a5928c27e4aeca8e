import { topic } from '@odradek/client';
import { withVersion, type Migration } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/core';
import { expect, it } from 'vitest';
import { defineApp } from '../../app/define-app.ts';
import { recordKeyOf } from '../../records/keys.ts';
import { LogRecord } from '../log/log-record.ts';
import { fieldsReadBy } from './fields-read.ts';
import { viewOf } from './views.ts';

const TOP = ['director'];
const HIDES_GRADE = { except: ['grade'] };
const isTop = (row: { grade?: string }): boolean => row.grade === TOP[0];

/** Shows two rewritten rows, in which nothing is left of the grade that the migration has seen. */
function warningsOf(verdict: object, ...migrations: Migration[]): object[] {
  const version = migrations.length + 1;
  const migrate = Object.fromEntries(migrations.map((each, at) => [at + 2, each]));
  const app = defineApp({
    topics: [topic('work', { keep: 'latest', value: 'json', version, migrate } as never)],
    authenticate: () => undefined,
    rooms: { firm: { read: () => true, view: { work: () => verdict as never } } },
  });
  const logged: object[] = [];
  const warnings = { warn: (_: string, fields: object) => logged.push(fields) };
  const view = viewOf({ app, warnings } as never, { id: 'ann' }, 'firm', 'work', '')!;
  for (const offset of [1, 2]) {
    const row = new LogRecord({
      offset,
      timestampMs: 1,
      key: recordKeyOf('firm', 'a'),
      value: utf8Encode('{"id":1,"parking":true,"grade":"clerk"}'),
      headers: withVersion([], version),
    });
    expect(view(row)).toBeDefined();
  }
  return logged;
}

const withConstant: Migration = (row) => ({ ...row, parking: row.grade === TOP[0] });
const adding: Migration = { add: { parking: (row) => row.grade === TOP[0] } };

it.each<[string, Migration, string]>([
  ['compares it with a constant', withConstant, 'grade'],
  ['adds a field', adding, 'grade'],
  ['drops it', ({ grade, ...rest }) => ({ ...rest, parking: grade === TOP[0] }), 'grade'],
  ['hands a copy to a helper', (row) => ({ ...row, parking: isTop({ ...row }) }), 'any field'],
  [
    'reads it in other rows only',
    (row) => ({ ...row, parking: row.team === TOP[0] && isTop(row) }),
    'any field',
  ],
])('reports a function once that can read a hidden field and %s', (_, migration, reads) => {
  expect(warningsOf(HIDES_GRADE, migration)).toMatchObject([{ topic: 'work', version: 2, reads }]);
  expect(warningsOf({ ...HIDES_GRADE, reviewedVersion: 2 }, migration)).toEqual([]);
});

it('reports a function that can overwrite a field of `only`', () => {
  expect(warningsOf({ only: ['id', 'parking'] }, withConstant)).toHaveLength(1);
});

it('reports a later migration than the reviewed one, and follows a renamed field', () => {
  const later: Migration = { rename: { rank: 'grade' }, ...adding };
  const verdict = { except: ['rank'], reviewedVersion: 2 };
  expect(warningsOf(verdict, withConstant, later)).toMatchObject([{ version: 3, sets: 'parking' }]);
});

it.each<[string, object, Migration]>([
  ['reads only shown fields', HIDES_GRADE, (row) => ({ ...row, parking: row.id > 0 })],
  ['adds a hidden field', { except: ['grade', 'parking'] }, adding],
  ['adds a field that `only` lists', { only: ['id', 'parking'] }, adding],
  ['converts the hidden field', HIDES_GRADE, { convert: { grade: String } }],
])('reports no function that %s', (_, verdict, migration) => {
  expect(warningsOf(verdict, migration)).toEqual([]);
});

it.each<[string, string[] | undefined]>([
  ['()=>({})', []],
  ['r=>r', []],
  ['r=>({n:0,...r,a:{b:r?.b.c}})', ['b']],
  ['function up(r) { r.a = r.b; return r; }', ['a', 'b']],
  ['value(r) { const a = r.b.map((it) => it); return { ...r, a } }', ['b']],
  ['({ a, b: c = 0, ...r }) => ({ ...r, d: r.e })', ['a', 'b', 'e']],
  ['r=>({...r,a:r["b-c"]})', ['b-c']],
  ['r=>({...r,a:r[K]})', undefined],
  ['r=>({...r,a:\\u0072.b})', undefined],
  ['r=>({...r,a:{...r}})', undefined],
  ['r=>({...r,a:r.valueOf().b})', undefined],
  ['r=>({...r})[K]?({}):({})', undefined],
  ['r=>{const c={...r};return c}', undefined],
  ['r=>{return{...r}.a?{}:{}}', undefined],
  ['r=>{const f=()=>{return r};return{a:f().b}}', undefined],
  ['({[K]:a})=>({a})', undefined],
  ['(...all)=>all[0]', undefined],
  ['function(){return{a:arguments[0].b}}', undefined],
])('finds the fields that %s reads', (source, fields) => {
  const code = source.startsWith('value') ? `{${source}}.value` : source;
  // oxlint-disable-next-line no-new-func -- the test runner would reformat a literal function
  const migrate = new Function(`return ${code}`)() as () => unknown;
  expect(fieldsReadBy(migrate, true)).toEqual(fields);
});

it('takes a bound function, and a copy into one field, to read any field', () => {
  expect(fieldsReadBy(isTop.bind(null, {}), true)).toBeUndefined();
  expect(fieldsReadBy((row?: object) => ({ ...row }), false)).toBeUndefined();
});
