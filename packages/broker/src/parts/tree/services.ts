import { handlerUsing } from '../../handlers/handler.ts';
import type {
  NodeId,
  CloseTreeSessionRequest,
  OpenTreeSessionRequest,
  ReadTreeRequest,
  RenewTreeSessionRequest,
  WatchTreeRequest,
  WriteTreeRequest,
  closeTreeSessionResponse,
  openTreeSessionResponse,
  readTreeResponse,
  renewTreeSessionResponse,
  watchTreeResponse,
  writeTreeResponse,
  Input,
} from '@odradek/protocol';
import type { BrokerServices } from '../../services.ts';
import type { ZooKeeperLink } from './zookeeper-link.ts';

/** The client or member that sends a request for the tree. */
export interface TreeCaller {
  readonly member?: NodeId;
  readonly onClosed: (listener: () => void) => () => void;
}

/** The part of the metadata quorum's tree that applications use, with one method for each API. */
export interface TreeService {
  openSession(
    request: OpenTreeSessionRequest,
    caller: TreeCaller,
  ): Promise<Input<typeof openTreeSessionResponse>>;
  renewSession(
    request: RenewTreeSessionRequest,
    caller: TreeCaller,
  ): Promise<Input<typeof renewTreeSessionResponse>>;
  closeSession(
    request: CloseTreeSessionRequest,
    caller: TreeCaller,
  ): Promise<Input<typeof closeTreeSessionResponse>>;
  read(request: ReadTreeRequest, caller: TreeCaller): Promise<Input<typeof readTreeResponse>>;
  write(request: WriteTreeRequest, caller: TreeCaller): Promise<Input<typeof writeTreeResponse>>;
  watch(request: WatchTreeRequest, caller: TreeCaller): Promise<Input<typeof watchTreeResponse>>;
}

/** What this part adds to the broker's services. */
export interface Tree {
  readonly coordination: TreeService;
  /** The host can add a server for ZooKeeper's clients after the start of the broker. */
  readonly zookeeper: ZooKeeperLink;
}

export type TreeServices = BrokerServices & Tree;

export const handler = /*@__PURE__*/ handlerUsing<TreeServices>();
