/**
 * Defines the requests that the client uses in versions 1 and 2 of Kafka's transaction protocol. Version 2 (KIP-890)
 * differs from version 1 in two ways. The producer gets a new epoch at the end of each transaction. And the partition
 * leaders, not the client, add partitions to the transaction.
 */
import {
  addOffsetsToTxnRequest,
  addOffsetsToTxnResponse,
  addPartitionsToTxnRequest,
  addPartitionsToTxnResponse,
  endTxnRequest,
  endTxnResponse,
  produceRequest,
  produceResponse,
  txnOffsetCommitRequest,
  txnOffsetCommitResponse,
} from '@odradek/protocol';
import { api } from '../cluster/api.ts';

/** For clusters whose `transaction.version` is at least 2. */
export const TRANSACTIONS_V2 = {
  bumpsEpoch: true,
  produce: /*@__PURE__*/ api(produceRequest, produceResponse, 12),
  endTxn: /*@__PURE__*/ api(endTxnRequest, endTxnResponse, 5),
  txnOffsetCommit: /*@__PURE__*/ api(txnOffsetCommitRequest, txnOffsetCommitResponse, 5),
};

/** For older clusters. */
export const TRANSACTIONS_V1: typeof TRANSACTIONS_V2 = {
  bumpsEpoch: false,
  produce: /*@__PURE__*/ api(produceRequest, produceResponse, 11),
  endTxn: /*@__PURE__*/ api(endTxnRequest, endTxnResponse, 4),
  txnOffsetCommit: /*@__PURE__*/ api(txnOffsetCommitRequest, txnOffsetCommitResponse, 4),
};

export type TransactionApis = typeof TRANSACTIONS_V2;

export const addPartitionsToTxnApi = /*@__PURE__*/ api(
  addPartitionsToTxnRequest,
  addPartitionsToTxnResponse,
  3,
);
export const addOffsetsToTxnApi = /*@__PURE__*/ api(
  addOffsetsToTxnRequest,
  addOffsetsToTxnResponse,
  3,
);
