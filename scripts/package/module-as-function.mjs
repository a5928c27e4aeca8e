// Turns an ES module that the bundler has written into a function for packages/web/src/pieces/piece-modules.ts.
import MagicString from 'magic-string';
import { parseAst } from 'rolldown/parseAst';
import { Visitor } from 'rolldown/utils';

/**
 * Returns the text of the function as a MagicString, which can give a source map. Throws for syntax that it cannot
 * translate. The second argument describes the other modules:
 *
 * - `numberOf(file)` is the number of a module.
 * - `piecesOf(file)` has this number, and then those of the modules that must arrive with it.
 * - `keyOf(file, name)` is the name or the position of an export. Without `file`, it is an export of this module.
 */
export function asFunction(code, { numberOf, piecesOf, keyOf }) {
  const body = new MagicString(code);
  const imports = [];
  const exports = [];
  const replace = ({ start, end }, text) => void body.overwrite(start, end, text);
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
  const result = exports.every(({ key }) => typeof key === 'number')
    ? `[${exports.sort((a, b) => a.key - b.key).map(({ local }) => local)}]`
    : `{${exports.map(({ key, local }) => `${key}:${local}`)}}`;
  return body.prepend(`($require,$load)=>{${imports.join('')}`).append(`\nreturn${result}}`);
}
