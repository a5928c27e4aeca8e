// Decides which libraries the package takes from the application's node_modules. All others are bundled.
// docs/internals/package.md gives the reasons.
import { dirname, join } from 'node:path';

const LOADERS = join(import.meta.dirname, 'loaders');
/** These read what comes from the network, so users must be able to update them without a new Odradek. */
const IN_NODE = ['@node-rs/crc32', 'jose', 'protobufjs', 're2js', 'ws'];
const OPTIONAL = ['libsql'];
const WITH_LOADER = ['jose', 'ws'];

/** Durable actors run the application's machines, and so they use its XState. */
const usesXStateOfApp = (importer) => /[\\/]packages[\\/]actors[\\/]/.test(importer);

/** A plugin for Rolldown. */
export const dependenciesInNode = () => ({
  name: 'dependencies',
  resolveId: {
    filter: { id: new RegExp(`^(${[...IN_NODE, ...OPTIONAL, 'xstate'].join('|')})$`) },
    handler(id, importer) {
      if (id === 'xstate' && !usesXStateOfApp(importer)) return null;
      if (WITH_LOADER.includes(id) && dirname(importer) !== LOADERS)
        return join(LOADERS, `${id}.cjs`);
      return { id, external: true, moduleSideEffects: false };
    },
  },
});

/** A plugin for esbuild. */
export const dependenciesInPages = () => ({
  name: 'dependencies',
  setup({ onResolve }) {
    onResolve({ filter: /^xstate$/ }, ({ importer }) =>
      usesXStateOfApp(importer) ? { external: true, sideEffects: false } : undefined,
    );
  },
});
