/** Lists the Kafka APIs that one broker calls on another broker to carry out transactions. */
import {
  ApiKey,
  addPartitionsToTxnRequest,
  addPartitionsToTxnResponse,
  writeTxnMarkersRequest,
  writeTxnMarkersResponse,
} from '@odradek/protocol';

export const ADD_PARTITIONS_TO_TXN = {
  request: addPartitionsToTxnRequest,
  response: addPartitionsToTxnResponse,
  version: 5,
};
export const WRITE_TXN_MARKERS = {
  request: writeTxnMarkersRequest,
  response: writeTxnMarkersResponse,
  version: 2,
};

/** The handlers for client requests also answer these requests when another broker sends them. */
export const TRANSACTION_KEYS: ReadonlySet<number> = new Set([
  ApiKey.AddPartitionsToTxn,
  ApiKey.WriteTxnMarkers,
]);
