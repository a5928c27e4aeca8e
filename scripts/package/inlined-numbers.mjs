// A named number costs a page its name twice, and short names do not compress. esbuild puts the number in the name's place
// only if its module has no imports. So this plugin gives each constant such a module.
import { parseSync } from 'rolldown/utils';

const CONSTANT = /^(export )?const (\w+) = (-?\d[\da-fx_ *]*);$/m;

/** `read` returns the code of a source file. */
export const inlinedNumbers = (read) => ({
  name: 'inlined-numbers',
  setup({ onResolve, onLoad }) {
    onLoad(
      { filter: /\/packages\/(client|ports|protocol|rooms|storage|transport|web)\/src\/.*\.ts$/ },
      ({ path }) => {
        const code = read(path);
        return { contents: CONSTANT.test(code) ? withImports(path, code) : code, loader: 'ts' };
      },
    );
    // A module for several importers would become a file of its own.
    onResolve({ filter: /^number:/ }, ({ path, importer }) => ({
      path: `${importer.split('/packages/').at(-1)}/${path}`,
      namespace: 'number',
      sideEffects: false,
    }));
    onLoad({ filter: /./, namespace: 'number' }, ({ path }) => ({
      contents: `export const value = ${path.split(':').at(-1)};`,
    }));
  },
});

/** Keeps the lines, for the source map. */
const withImports = (path, code) =>
  parseSync(path, code).program.body.reduceRight((text, { start, end }) => {
    const statement = code.slice(start, end);
    const [found, isExported, name, number] = CONSTANT.exec(statement) ?? [];
    if (found !== statement) return text;
    const imported = `import { value as ${name} } from 'number:${number}';`;
    return (
      text.slice(0, start) + imported + (isExported ? `export { ${name} };` : '') + text.slice(end)
    );
  }, code);
