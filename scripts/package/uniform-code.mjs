// Code compresses better if it says the same thing in the same way. Minifiers leave these differences alone.
import { parseSync } from 'rolldown/utils';
import { visit } from './internal-names.mjs';

/** Takes and returns a module in TypeScript that is in no cycle of imports. Keeps the lines, for the source map. */
export function uniform(code) {
  const nodes = parseSync('source.ts', code).program.body.map(
    (it) => (it.type === 'ExportNamedDeclaration' && it.declaration) || it,
  );
  return [
    ...arrowsForFunctions(nodes, code),
    ...textsForNames(nodes),
    ...nodes.flatMap((it) => emptyFieldsFirst(it, code)),
  ]
    .sort(([one, oneEnd], [other, otherEnd]) => other - one || otherEnd - oneEnd)
    .reduce((text, [start, end, put]) => text.slice(0, start) + put + text.slice(end), code);
}

/** An arrow function is not hoisted. So this ends at the first statement that may run or use a function of the module. */
function* arrowsForFunctions(nodes, code) {
  const declared = nodes.flatMap((node) => node.declarations ?? node);
  const names = declared.filter(hasCode).map(({ id }) => id.name);
  for (const node of declared) {
    const { type, id, async, generator, start, body, end } = node;
    const words = new Set(code.slice(start, end).match(/[\w$]+/g));
    if (type === 'FunctionDeclaration') {
      const isOverloaded = names.indexOf(id.name) !== names.lastIndexOf(id.name);
      if (generator || isOverloaded || words.has('this') || words.has('arguments')) continue;
      yield [start, id.end, `const ${id.name} = ${async ? 'async ' : ''}`];
      yield [body.start, body.start, '=> '];
      yield [end, end, ';'];
    } else if (runsAtLoad(node) && names.some((name) => words.has(name))) return;
  }
}

const hasCode = ({ type, init }) =>
  /^(FunctionDeclaration|TSDeclareFunction|ClassDeclaration)$/.test(type) ||
  init?.type === 'ArrowFunctionExpression';

function runsAtLoad(node) {
  if (node.type !== 'ClassDeclaration')
    return !hasCode(node) && !/^(Import|TSInterface|TSTypeAlias)/.test(node.type);
  const isEager = ({ type, static: isStatic, key }) =>
    type === 'StaticBlock' || (isStatic && type === 'PropertyDefinition') || isCall(key);
  return isCall(node.superClass) || node.body.body.some(isEager);
}

const isCall = (node) => node?.type === 'CallExpression';

/** A text that comes again costs less than a name for it. The bundler drops a constant that nothing uses any more. */
function textsForNames(nodes) {
  const texts = new Map(
    nodes
      .flatMap((it) => (it.kind === 'const' ? it.declarations : []))
      .filter(({ id, init }) => /^[A-Z_]+$/.test(id.name) && typeof init?.value === 'string')
      .map(({ id, init }) => [id.name, { id, text: init.raw, uses: [] }]),
  );
  if (texts.size === 0) return [];
  visit(nodes, (node, parent) => {
    const found = node.type === 'Identifier' && texts.get(node.name);
    if (!found || found.id === node) return;
    if (HAS_ONLY_VALUES.test(parent.type) || parent.right === node)
      found.uses.push([node.start, node.end, found.text]);
    // Another variable may have this name.
    else texts.delete(node.name);
  });
  return [...texts.values()].flatMap(({ uses }) => uses);
}

const HAS_ONLY_VALUES = /^((Array|Binary|Call|Conditional|New)Expression|TemplateLiteral)$/;

/** A minifier names private fields in their order, so all classes then begin alike. */
function emptyFieldsFirst({ type, body }, code) {
  if (type !== 'ClassDeclaration') return [];
  const fields = body.body.filter(
    (it) => it.key?.type === 'PrivateIdentifier' && !it.value && !it.static,
  );
  return [
    [body.start + 1, body.start + 1, fields.map(({ key }) => `#${key.name};`).join('')],
    ...fields.map(({ start, end }) => [start, end, code.slice(start, end).replaceAll(/./g, '')]),
  ];
}
