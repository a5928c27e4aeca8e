/**
 * Lists the Kafka APIs that the client needs for producing and fetching records. Each entry includes the highest API
 * version that the client uses.
 */
import {
  offsetForLeaderEpochRequest,
  offsetForLeaderEpochResponse,
  fetchRequest,
  fetchResponse,
  initProducerIdRequest,
  initProducerIdResponse,
  listOffsetsRequest,
  listOffsetsResponse,
  produceRequest,
  produceResponse,
} from '@odradek/protocol/core';
import { api } from './first-apis.ts';

export * from './first-apis.ts';

// The client identifies topics by name, but Produce 13 and Fetch 13 use topic ids. Produce 12 differs only for
// transactions.
export const produceApi = /*@__PURE__*/ api(produceRequest, produceResponse, 11);
export const fetchApi = /*@__PURE__*/ api(fetchRequest, fetchResponse, 12);
export const listOffsetsApi = /*@__PURE__*/ api(listOffsetsRequest, listOffsetsResponse, 7);
export const initProducerIdApi = /*@__PURE__*/ api(
  initProducerIdRequest,
  initProducerIdResponse,
  4,
);

export const offsetForLeaderEpochApi = /*@__PURE__*/ api(
  offsetForLeaderEpochRequest,
  offsetForLeaderEpochResponse,
  4,
);
