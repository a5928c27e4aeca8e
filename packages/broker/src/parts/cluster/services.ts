import { handlerUsing } from '../../handlers/handler.ts';
import type { BrokerServices } from '../../services.ts';
import type { ClusterController } from './controller/cluster-controller.ts';

/** What this part adds to the broker's services. */
export interface ClusterControl {
  /** Undefined while another broker of the cluster is the controller. */
  readonly clusterController: () => ClusterController | undefined;
}

export type ClusterServices = BrokerServices & ClusterControl;

export const handler = /*@__PURE__*/ handlerUsing<ClusterServices>();
