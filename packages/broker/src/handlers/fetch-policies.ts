/** Directs a consumer to a replica in its rack. */
import { offset } from '@odradek/protocol';
import { replicaSelectorOf } from '../config/index.ts';
import type { GatherHost } from '../fetch/gather.ts';
import type { FetchServices } from '../services.ts';

export const selectorOf = (broker: FetchServices): 'leader' | 'rack' =>
  replicaSelectorOf(broker.settings.broker['replica.selector.class']);

/** Directs clients to a replica in their rack. */
export const clientOptions = (
  broker: FetchServices,
  rackId: string,
): Pick<GatherHost, 'nearerReplica'> =>
  rackId === '' || selectorOf(broker) !== 'rack'
    ? {}
    : {
        nearerReplica: (target, replica) =>
          replica.preferredReadReplica(rackId, offset(target.fetchOffset)),
      };
