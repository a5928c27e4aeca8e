import { expect, it } from 'vitest';
import { pathsReadBy } from './paths-read.ts';

/** The source stays as it is written, which a compiler would not promise. */
function read(source: string): string[] {
  // oxlint-disable-next-line no-new-func
  const rule = new Function(`return ${source}`)() as () => unknown;
  return [...new Set(pathsReadBy(rule, 1).map((path) => path.join('.')))];
}

it.each([
  ['() => true', []],
  ['user => user.isAdmin', []],
  ['(user, row) => row.value.owner === user.id', ['value.owner']],
  ['(user, { value, author }) => !value?.isPrivate || author', ['value.isPrivate', 'author']],
  ['({ id, roles }, { value: order }) => order.team.includes(id)', ['value.team.includes']],
  ['(_, { value: { isPrivate: hidden }, key }) => !hidden', ['value.isPrivate']],
  ['(_, { parent: { value: issue } }) => issue.isOpen', ['parent.value.isOpen']],
  ['function view(user, row) { return row\n .value\n .größe; }', ['value.größe']],
  ['({ view(user, { value }) { return value.a; } }).view', ['value.a']],
  ['(user, { value }) => canSee(user, value)', ['value']],
  ['(user, { value }) => value[user.field]', ['value']],
  ['(user, { value }) => value.hasOwnProperty("a")', ['value']],
  ['(user, { value }) => ({ ...value }).a', ['value']],
  ['(user, row) => { const { value } = row; return value.a; }', ['value']],
  ['(_, { value }) => value["is-open"] || value?.[`b`]', ['value.is-open', 'value.b']],
  ['(_, { value }) => value["a" + b] || value[`${c}`] || value["\\x61"]', ['value']],
  ['(_, { value }) => value["hasOwnProperty"]("a")', ['value']],
  ['(_, row) => { const { a, b: { c } } = row.value; return a && c; }', ['value.a', 'value.b.c']],
  ['(_, { value }) => { let{a:x}=value\n return x }', ['value.a']],
  ['(_, { value }) => { const { a, ...rest } = value; return rest.b; }', ['value']],
  ['(_, { value }) => { const { a } = value\n [key]; return a; }', ['value']],
  ['(_, { value }) => { let a; const all = { a } = value; return all.b; }', ['value']],
])('finds what %s reads', (source, paths) => expect(read(source)).toEqual(paths));

it.each([
  '(...all) => all[1].value.a',
  '(user, { value, ...rest }) => rest.author',
  '(user, { value = {} }) => value.a',
  '(user, { [name]: value }) => value.a',
  '(user /* , */, row) => row.value.a',
  '(user = f(), row) => row.value.a',
  'function () { return arguments[1].value.a; }',
  '(user, row) => eval("r" + "ow")',
  '(user, row) => r\\u006fw.value.a',
  '((user, row) => row.value.a).bind(null)',
])('takes %s for reading all', (source) => expect(read(source)).toEqual(['']));
