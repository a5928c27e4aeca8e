/** For `checkOptions`: the keys of a record or a message that was read. Programs pass these on to `send` as they are. */
export const RECEIVED = {
  marker: 'offset',
  keys: [
    'topic',
    'partition',
    'offset',
    'timestampMs',
    'sentAtMs',
    'leaderEpoch',
    'deliveryCount',
    'id',
    'author',
    'editedMs',
    'isPending',
  ],
};
