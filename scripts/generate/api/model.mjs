// Parses the type declarations (.d.ts) of one entry point of the package `odradek`, for the API reference. The result
// contains each exported item, its comment, and the types to which the item refers.
import { parseSync } from 'rolldown/utils';
import { commentsByEnd, textOfComment } from '../doc-comments.mjs';

/**
 * Returns `{ exported, declared }`. `exported` maps exported names to local names. `declared` has all declarations by
 * local name: `{ name, kind, doc, tags, text, heritage, members, uses }`.
 */
export function readDeclarations(code) {
  const { program, comments, errors } = parseSync('entry.d.ts', code);
  if (errors.length > 0) throw new Error(`a declaration cannot be read: ${errors[0].message}`);
  const source = { code, comments: commentsByEnd(code, comments) };
  const exported = new Map();
  const declared = new Map();
  for (const statement of program.body) {
    if (statement.type === 'ExportNamedDeclaration' && statement.declaration === null)
      for (const { local, exported: as } of statement.specifiers) exported.set(as.name, local.name);
    const node = statement.declaration ?? statement;
    const name = node.id?.name ?? node.declarations?.[0].id.name;
    if (name === undefined) continue;
    if (node !== statement) exported.set(name, name);
    if (!declared.has(name)) declared.set(name, declarationOf(source, name, node, statement));
  }
  for (const it of declared.values())
    if (it.heritage === `${it.name}Base`) includeBase(it, declared.get(it.heritage));
  return { exported, declared };
}

/** `NameBase` is a part of the class `Name` that can be loaded alone. Readers see one class. */
function includeBase(it, base) {
  it.members.push(...base.members);
  it.uses = new Set([...it.uses, ...base.uses].filter((name) => name !== it.heritage));
}

function declarationOf(source, name, node, statement) {
  const members =
    node.type === 'ClassDeclaration' ? node.body.body.flatMap((it) => memberOf(source, it)) : [];
  return {
    name: plain(name),
    kind: node.type,
    ...commentBefore(source, statement.start),
    text: textOf(source, node),
    heritage:
      node.superClass == null
        ? undefined
        : source.code.slice(node.superClass.start, node.superClass.end),
    members,
    uses: namesIn(node),
  };
}

/** Returns an empty list for private and computed members, which the pages leave out. */
function memberOf(source, node) {
  const { key, accessibility, computed } = node;
  if (key === undefined || key.type === 'PrivateIdentifier' || accessibility === 'private')
    return [];
  if (computed) return [];
  const isMethod = node.type === 'MethodDefinition' || node.type === 'TSAbstractMethodDefinition';
  return [
    {
      name: key.name,
      isMethod: isMethod && node.kind === 'method',
      ...commentBefore(source, node.start),
      text: textOf(source, node),
    },
  ];
}

/** Returns the text of a declaration. The pattern of a destructured parameter is replaced by `options`. */
function textOf({ code }, node) {
  const cuts = [];
  visit(node, (it) => {
    const params = it.params ?? it.value?.params;
    if (!Array.isArray(params)) return;
    for (const param of params) {
      const pattern = param.type === 'AssignmentPattern' ? param.left : param;
      if (pattern.type !== 'ObjectPattern' || pattern.typeAnnotation == null) continue;
      cuts.push([
        pattern.start,
        pattern.typeAnnotation.start,
        pattern.optional ? 'options?' : 'options',
      ]);
    }
  });
  let text = '';
  let at = node.start;
  for (const [start, end, instead] of cuts.sort((a, b) => a[0] - b[0])) {
    if (start < at) continue;
    text += code.slice(at, start) + instead;
    at = end;
  }
  text += code.slice(at, node.end);
  const indent = node.start - (code.lastIndexOf('\n', node.start - 1) + 1);
  const unindented = text.replace(/^declare /, '').replaceAll(`\n${' '.repeat(indent)}`, '\n');
  return plain(withCommentsAbove(unindented));
}

/** In a union, the bundler prints the bar in front of a member's comment. This function moves it to the member. */
const withCommentsAbove = (text) => text.replaceAll(/ \|\n( *\/\*\*.*\*\/\n *)/g, '\n$1| ');

/** Restores names that the bundler has changed: `Name$1`, `_$module.Name`, and the default parameter of Uint8Array. */
const plain = (text) =>
  text
    .replaceAll(/\b(\w+)(?:\$\d+)+\b/g, '$1')
    .replaceAll(/\b_\$\w+\./g, '')
    .replaceAll('Uint8Array<ArrayBufferLike>', 'Uint8Array');

function namesIn(node) {
  const names = new Set();
  visit(node, (it) => {
    if (it.type === 'PropertyDefinition' && it.accessibility === 'private') return;
    if (it.type === 'Identifier') names.add(it.name);
  });
  return names;
}

function visit(node, see) {
  if (node === null || typeof node !== 'object') return;
  if (Array.isArray(node)) return node.forEach((it) => visit(it, see));
  if (typeof node.type === 'string') see(node);
  for (const value of Object.values(node)) visit(value, see);
}

/** Returns the comment in front of a position as `{ doc, tags }`. Tags are `{ name, text }`. */
function commentBefore({ comments }, start) {
  const text = textOfComment(comments.get(start) ?? '').replaceAll(/\{@link ([^}]+)\}/g, '`$1`');
  const [doc = '', ...rest] = text.split(/^@(?=\w)/m);
  const tags = rest.map((tag) => {
    const [, name, text] = /^(\w+)\s*([\s\S]*)$/.exec(tag);
    return { name, text: text.trim() };
  });
  return { doc: doc.trim(), tags };
}
