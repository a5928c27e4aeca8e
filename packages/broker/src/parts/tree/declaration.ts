import type { PartDeclaration } from '../../lifecycle/part.ts';

/** The API of the coordination tree, which ZooKeeper's clients use too. */
export const tree: PartDeclaration = {
  name: 'tree',
  apis: [
    [20100, 0, 0], // OpenTreeSession
    [20101, 0, 0], // RenewTreeSession
    [20102, 0, 0], // CloseTreeSession
    [20103, 0, 0], // ReadTree
    [20104, 0, 0], // WriteTree
    [20105, 0, 0], // WatchTree
  ],
  isWanted: ({ settings }) => settings.broker['zookeeper.port'] !== null,
  load: async () => (await import('./index.ts')).treePart,
};
