// The linter's rule `odradek/imports`, which enforces table.mjs. .oxlintrc.json loads this file as a plugin.
import { isBuiltin } from 'node:module';
import { relative } from 'node:path';
import { FOLDERS, PACKAGES } from './table.mjs';

const TABLE = 'scripts/imports/table.mjs';
const SCOPE = '@odradek/';

/** Returns why a source file must not have an import, or undefined if it may. `path` begins with the package's name. */
function objectionTo(path, specifier, isType) {
  const [name] = path.split('/');
  if (!Object.hasOwn(PACKAGES, name)) return `${TABLE} has no row for ${name}`;
  const { imports, types = [], uses } = PACKAGES[name];
  if (specifier.includes('/src/')) return 'import another package by its name, not by a file';
  if (specifier.startsWith(SCOPE)) {
    const allowed = isType ? [...imports, ...types] : imports;
    if (!allowed.some((it) => `${specifier}/`.startsWith(`${SCOPE}${it}/`)))
      return `${name} may not import ${specifier} (${TABLE})`;
  } else if (!/^[.#]/.test(specifier)) {
    const isOfNode = specifier.startsWith('node:') || isBuiltin(specifier);
    if (!uses.includes(isOfNode ? 'node' : 'libraries'))
      return `${name} may not import ${specifier} (${TABLE})`;
  }
  return FOLDERS.find(
    ({ files, forbids, allowsTypes = false }) =>
      files.test(path) && forbids.test(specifier) && !(isType && allowsTypes),
  )?.reason;
}

function create(context) {
  const path = relative(context.cwd, context.filename)
    .replaceAll('\\', '/')
    .replace(/^packages\//, '');
  const check = ({ source }, isType) => {
    if (typeof source?.value !== 'string') return;
    const message = objectionTo(path, source.value, isType);
    if (message !== undefined) context.report({ node: source, message });
  };
  return {
    ImportDeclaration: (node) => check(node, node.importKind === 'type'),
    ExportNamedDeclaration: (node) => check(node, node.exportKind === 'type'),
    ExportAllDeclaration: (node) => check(node, node.exportKind === 'type'),
    ImportExpression: (node) => check(node, false),
    TSImportType: (node) => check(node, true),
  };
}

export default { meta: { name: 'odradek' }, rules: { imports: { create } } };
