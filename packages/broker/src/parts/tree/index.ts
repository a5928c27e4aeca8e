import type { Part } from '../../lifecycle/part.ts';
import type { BrokerServices } from '../../services.ts';
import { treeHandlers } from './handlers/index.ts';
import { Coordination } from './coordination.ts';
import type { Tree } from './services.ts';
import { ZooKeeperLink } from './zookeeper-link.ts';

export const treePart: Part<BrokerServices, Tree> = {
  handlers: treeHandlers,
  start: ({ quorum, clock, cluster }) => ({
    services: {
      coordination: new Coordination({
        quorum,
        clock,
        ...(cluster && { leader: cluster.leaderProxy }),
      }),
      zookeeper: new ZooKeeperLink(cluster?.leaderProxy),
    },
  }),
};
