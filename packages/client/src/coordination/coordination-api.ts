/**
 * Lists the APIs of the coordination tree, a ZooKeeper-like tree of nodes on which locks and elections are built. Only
 * Odradek's brokers have these APIs.
 */
import {
  closeTreeSessionRequest,
  closeTreeSessionResponse,
  openTreeSessionRequest,
  openTreeSessionResponse,
  readTreeRequest,
  readTreeResponse,
  renewTreeSessionRequest,
  renewTreeSessionResponse,
  watchTreeRequest,
  watchTreeResponse,
  writeTreeRequest,
  writeTreeResponse,
} from '@odradek/protocol';
import { api } from '../cluster/api.ts';

export const openTreeSessionApi = /*@__PURE__*/ api(
  openTreeSessionRequest,
  openTreeSessionResponse,
);
export const renewTreeSessionApi = /*@__PURE__*/ api(
  renewTreeSessionRequest,
  renewTreeSessionResponse,
);
export const closeTreeSessionApi = /*@__PURE__*/ api(
  closeTreeSessionRequest,
  closeTreeSessionResponse,
);
export const readTreeApi = /*@__PURE__*/ api(readTreeRequest, readTreeResponse);
export const writeTreeApi = /*@__PURE__*/ api(writeTreeRequest, writeTreeResponse);
export const watchTreeApi = /*@__PURE__*/ api(watchTreeRequest, watchTreeResponse);
