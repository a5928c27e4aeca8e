/** Lists the Kafka APIs that brokers use to call share coordinators. */
import {
  ApiKey,
  deleteShareGroupStateRequest,
  deleteShareGroupStateResponse,
  initializeShareGroupStateRequest,
  initializeShareGroupStateResponse,
  readShareGroupStateRequest,
  readShareGroupStateResponse,
  readShareGroupStateSummaryRequest,
  readShareGroupStateSummaryResponse,
  writeShareGroupStateRequest,
  writeShareGroupStateResponse,
} from '@odradek/protocol';

export const INITIALIZE_STATE = {
  request: initializeShareGroupStateRequest,
  response: initializeShareGroupStateResponse,
  version: 0,
};
export const READ_STATE = {
  request: readShareGroupStateRequest,
  response: readShareGroupStateResponse,
  version: 0,
};
export const WRITE_STATE = {
  request: writeShareGroupStateRequest,
  response: writeShareGroupStateResponse,
  version: 1,
};
export const DELETE_STATE = {
  request: deleteShareGroupStateRequest,
  response: deleteShareGroupStateResponse,
  version: 0,
};
export const READ_SUMMARY = {
  request: readShareGroupStateSummaryRequest,
  response: readShareGroupStateSummaryResponse,
  version: 1,
};

/** The handlers for client requests also answer these requests when another broker sends them. */
export const SHARE_STATE_KEYS: ReadonlySet<number> = new Set([
  ApiKey.InitializeShareGroupState,
  ApiKey.ReadShareGroupState,
  ApiKey.WriteShareGroupState,
  ApiKey.DeleteShareGroupState,
  ApiKey.ReadShareGroupStateSummary,
]);
