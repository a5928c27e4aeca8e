import { expect, it } from 'vitest';
import type { Definition } from '../tables/declarations.ts';
import { HIDDEN_MAX, historyAfter, whyHidden, type Shown } from './history.ts';

const columns = ['id', 'team', 'title', 'email', 'votes', 'secret'];
const shapes = new Map([['public.issues', { name: 'issues', columns }]]);
const ROW = 'to_jsonb("issues".*)';
const object = (...fields: string[]): string =>
  `jsonb_build_object(${fields.map((it, at) => `'f${at}', ${it}`).join(', ')})`;

/** A text stands for `value`. Null ends the audience. */
type Step = string | Partial<Definition> | null;

const definitionOf = (step: NonNullable<Step>): Definition => ({
  ...{ table_name: 'public.issues', topic: 'issues', name: '', version: 1, isExclusive: false },
  ...{ room: "'team/' || team", key: 'id', value: object('title') },
  ...(typeof step === 'string' ? { value: step } : step),
});

/** The log has accepted all steps but the last. */
function objectionTo(steps: readonly Step[]): string | undefined {
  let shown: Shown | undefined;
  for (const step of steps.slice(0, -1)) {
    const definitions = step === null ? [] : [definitionOf(step)];
    shown = { definitions, ...historyAfter(shown, definitions, shapes) };
  }
  return whyHidden(shown!, definitionOf(steps.at(-1)!), shapes);
}

const HIDING = [object('title', 'email'), object('title')];
const OPEN_ONLY = "case when not secret then 'team/' || team end";
const ifOpen = (value: string): string => `case when not secret then ${value} end`;
const OWNER = '(select u.name from users u where u.id = issues.id)';

it.each<Step[]>([
  [{ isExclusive: true }, {}, { isExclusive: true }],
  [...HIDING, object('title', 'email', 'votes')],
  [...HIDING, object('title', 'lower(Issues."email")')],
  [...HIDING, object('title', object('email'))],
  [...HIDING, 'jsonb_build_object(email, title)'],
  [...HIDING, ROW],
  [...HIDING, `${ROW} - 'secret'`],
  [...HIDING, 'described(issues)'],
  [...HIDING, { key: 'email' }],
  [...HIDING, { name: 'debug', value: object('email') }],
  [...HIDING, object('title', 'votes'), object('votes', 'email')],
  [ROW, object('title'), object('title', 'email')],
  [ROW, `${ROW} - 'email'`, { value: ROW, version: 2 }],
  [ROW, `${ROW} - '{email,secret}'::text[]`, `${ROW} - array['secret']`],
  [object('title', OWNER), object('title'), object('(select max(name) from users)')],
  [object('email'), object('left(email, 3)'), object('left(email, 300)')],
  [{}, { room: OPEN_ONLY }, { room: "'team/' || team::text" }],
  [{}, { room: 'title' }, { room: "concat('team/', team)" }],
  [{}, ifOpen(object('title')), object('title', 'votes')],
  [{}, { room: OPEN_ONLY }, null, { room: OPEN_ONLY }, { room: "'team/' || team::text" }],
  [{}, null, object('title', 'votes')],
])('objects to what may bring back something hidden (%#)', (...steps) => {
  expect(objectionTo(steps)).toBeDefined();
});

it.each<Step[]>([
  [{}, ROW],
  [...HIDING, object('title', 'votes')],
  [...HIDING, `${object('title')} || ${object("'email'", 'votes')} -- without email`],
  [...HIDING, `${ROW} - 'email'`],
  [...HIDING, `${ROW} - array['email', 'secret']`],
  [...HIDING, { version: 2, isExclusive: true }],
  [...HIDING, { room: OPEN_ONLY }],
  [...HIDING, { name: 'staff', room: "'staff'", value: object('email') }],
  [...HIDING, 'case when email is not null then jsonb_build_object(title, 1) end'],
  [...HIDING, object('title', 'email'), object('title', 'email', 'votes')],
  [{}, { room: "'group/' || team" }, { room: "'crew/' || team" }],
  [{}, ifOpen(object('title')), ifOpen(`${object('title')} || ${object('votes')}`)],
  [{}, object('title', OWNER), object('title', `upper(${OWNER})`)],
  [object('title', 'email'), object('title', 'left(email, 3)'), object('title')],
])('lets other changes pass (%#)', (...steps) => {
  expect(objectionTo(steps)).toBeUndefined();
});

it('objects to each new part once it has had to forget one', () => {
  const many = object('title', ...Array.from({ length: HIDDEN_MAX }, (_, at) => `c${at}`));
  expect(objectionTo([many, {}, { version: 2 }, object('title', 'c0')])).toContain('too much');
  expect(objectionTo([many, {}, { version: 2 }])).toBeUndefined();
});

it('reads the digests that were first stored, and a history without them', () => {
  const definitions = [definitionOf({ room: OPEN_ONLY })];
  const stored = { definitions, hidden: [2_766_971_368], limits: [3_714_405_390] };
  const withEmail = definitionOf({ room: OPEN_ONLY, value: object('lower(email)') });
  expect(whyHidden(stored, withEmail, shapes)).toContain('taken out `email`');
  expect(whyHidden(stored, definitionOf({}), shapes)).toContain('with `case when not secret');
  expect(whyHidden({ definitions, former: [] }, withEmail, shapes)).toBeUndefined();
});
