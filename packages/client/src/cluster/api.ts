/**
 * Lists the Kafka APIs that the client needs for producing and fetching records. Each entry includes the highest API
 * version that the client uses.
 */
import type { Message } from '@odradek/protocol';
import {
  ODRADEK_VERSION,
  apiVersionsRequest,
  apiVersionsResponse,
  metadataRequest,
  metadataResponse,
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

export interface Api<In, Out> {
  readonly request: Message<unknown, In>;
  readonly response: Message<Out>;
  /** The highest version for which the client sets all fields. */
  readonly maxVersion: number;
}

export const api = <In, Out>(
  request: Message<unknown, In>,
  response: Message<Out>,
  maxVersion = request.info.versions[1],
): Api<In, Out> => ({ request, response, maxVersion });

/** How the client names itself in ApiVersions. */
export const CLIENT_SOFTWARE = {
  clientSoftwareName: 'odradek',
  clientSoftwareVersion: ODRADEK_VERSION,
};

export const apiVersionsApi = /*@__PURE__*/ api(apiVersionsRequest, apiVersionsResponse, 3);
export const metadataApi = /*@__PURE__*/ api(metadataRequest, metadataResponse, 12);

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
