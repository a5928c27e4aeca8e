/**
 * Types for the responses of the share coordinator, derived from the message definitions in the protocol package. The
 * coordinator may omit any field that has its default value.
 */
import type {
  deleteShareGroupStateResponse,
  initializeShareGroupStateResponse,
  Input,
  readShareGroupStateResponse,
  readShareGroupStateSummaryResponse,
  writeShareGroupStateResponse,
} from '@odradek/protocol';

export type InitializeStateReply = Input<typeof initializeShareGroupStateResponse>;
export type ReadStateReply = Input<typeof readShareGroupStateResponse>;
export type WriteStateReply = Input<typeof writeShareGroupStateResponse>;
export type DeleteStateReply = Input<typeof deleteShareGroupStateResponse>;
export type ReadSummaryReply = Input<typeof readShareGroupStateSummaryResponse>;
