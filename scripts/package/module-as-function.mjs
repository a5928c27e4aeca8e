// Turns an ES module that the bundler has written into a function for packages/web/src/pieces/piece-modules.ts.
import { parseAst } from 'rolldown/parseAst';
import { Visitor } from 'rolldown/utils';

/**
 * Returns the text of the function. Throws for syntax that it cannot translate. `links` describes the other modules:
 *
 * - `numberOf(file)` is the number of a module.
 * - `piecesOf(file)` has this number, and then those of the modules that must arrive with it.
 * - `keyOf(file, name)` is the name or the position of an export. Without `file`, it is an export of this module.
 */
export function asFunction(code, { numberOf, piecesOf, keyOf }) {
  const edits = [];
  const imports = [];
  const exports = [];
  const replace = ({ start, end }, text) => void edits.push({ start, end, text });
  const refuse = ({ start, end }) => {
    throw new Error(`a piece of a worker cannot contain ${code.slice(start, end).slice(0, 80)}`);
  };
  new Visitor({
    ImportDeclaration(node) {
      const file = node.source.value;
      const names = node.specifiers.map(({ imported = refuse(node), local }) => {
        return `${keyOf(file, imported.name)}:${local.name}`;
      });
      imports.push(`const{${names}}=$require(${numberOf(file)});`);
      replace(node, ';');
    },
    ExportNamedDeclaration(node) {
      if (node.declaration || node.source) refuse(node);
      for (const { exported, local } of node.specifiers)
        exports.push({ key: keyOf(undefined, exported.name), local: local.name });
      replace(node, ';');
    },
    ImportExpression(node) {
      const file = node.source.value ?? node.source.quasis?.[0].value.cooked;
      if (file === undefined || node.source.expressions?.length > 0) refuse(node);
      replace(node, `$load(${piecesOf(file)})`);
    },
    ExportAllDeclaration: refuse,
    ExportDefaultDeclaration: refuse,
    MetaProperty: (node) => void (node.meta.name === 'import' && refuse(node)),
  }).visit(parseAst(code));
  let body = code;
  for (const { start, end, text } of edits.sort((a, b) => b.start - a.start))
    body = body.slice(0, start) + text + body.slice(end);
  const result = exports.every(({ key }) => typeof key === 'number')
    ? `[${exports.sort((a, b) => a.key - b.key).map(({ local }) => local)}]`
    : `{${exports.map(({ key, local }) => `${key}:${local}`)}}`;
  return `($require,$load)=>{"use strict";${imports.join('')}${body}\nreturn${result}}`;
}
