// Keeps small modules that pages need together in one file of the package. esbuild makes a file for each set of entry
// points and `import()`s that reaches some code, and an application's bundler keeps these files apart. Dozens of files
// of a few hundred bytes would cost a page several KiB, because each is compressed by itself.
import { join } from 'node:path';
import { root } from '../tree.mjs';

/** The members of the first group import it. */
const PORTS = join(root, 'packages/ports/src/index.ts');
/** A group may import only from itself and the groups before it, and has no code with side effects. */
const GROUPS = [
  {
    ports:
      'async-dispose async-iterator backoff compression errors joined listeners long-timers pooled-numbers transport volume',
    protocol: 'bytes/malformed-frame bytes/utf8',
    client: `errors/client-errors errors/retry machines/lifecycle bus/outgoing bus/same-value bus/schema bus/serde
      bus/maybe-promise bus/stored-form bus/topic bus/topic-settings bus/version-header outbox/outbox-full`,
    transport: 'inbox websocket/client websocket/client-connection websocket/close-cause',
    web: `host listeners timing bus/loaded credentials/token-claims tabs/page-cache tabs/tab-channel users/page-storage users/sign-out
      users/owner-marks users/register users/register-database
      worker/failure worker/open-connections`,
  },
  {
    client: `cluster/cluster-base cluster/cluster.machine cluster/connection-pool cluster/leaders-seen`,
    broker: 'metadata/topic-patterns',
    web: 'client-host compression idle-preload mirror/selection worker/endpoint',
  },
  {
    client: `bus/keyed-queues bus/message cluster/api cluster/broker-connection cluster/cluster
      consumer/topic-partition records/created-at support/add-to`,
  },
].map((group) =>
  Object.entries(group).flatMap(([name, modules]) =>
    modules.split(/\s+/).map((module) => join(root, 'packages', name, 'src', `${module}.ts`)),
  ),
);

/** A plugin for esbuild. Whoever imports a module of a group reaches all of them. */
export const pageGroups = () => ({
  name: 'groups',
  setup({ onResolve, onLoad, resolve }) {
    onResolve({ filter: /^(\.|@odradek\/)/, namespace: 'file' }, async (given) => {
      const { path, importer, kind, resolveDir, pluginData } = given;
      if (pluginData === GROUPS || kind !== 'import-statement') return undefined;
      const found = await resolve(path, { importer, kind, resolveDir, pluginData: GROUPS });
      const at = GROUPS.findIndex((group) => group.includes(found.path));
      if (at < 0 || GROUPS[at].includes(importer) || importer === PORTS) return undefined;
      return { path: `${at}/${GROUPS[at].indexOf(found.path)}`, namespace: 'member' };
    });
    onLoad({ filter: /./, namespace: 'member' }, ({ path }) => ({
      contents: GROUPS[path.split('/')[0]]
        .map(
          (each, at) =>
            `export * ${path.endsWith(`/${at}`) ? '' : `as _${at} `}from ${JSON.stringify(each)};`,
        )
        .join('\n'),
      resolveDir: root,
    }));
  },
});
