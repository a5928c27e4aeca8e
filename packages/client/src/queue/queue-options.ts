/** The options of a queue. A queue is a topic that a share group reads (KIP-932). */

export interface QueueConsumerOptions {
  /**
   * The share group. Its members share the messages of the topic, and the group stores which messages are finished.
   * Each share group gets all messages.
   */
  readonly group: string;
  /**
   * Where a new group begins: with the oldest message of the topic ('earliest'), or with messages that are sent from
   * now on ('latest'). The client stores this value in the group's setting `share.auto.offset.reset`. Without this
   * option, the setting stays as it is. Its default is 'latest'.
   */
  readonly from?: 'earliest' | 'latest';
  /**
   * The largest number of messages in one response. If messages take long to process, the client asks for fewer
   * messages. So the others can go to members that are idle.
   *
   * @defaultValue 500
   */
  readonly maxRecords?: number;
  /**
   * How long a broker waits for new messages before it answers.
   *
   * @defaultValue 500
   */
  readonly maxWaitMs?: number;
  /**
   * About how many bytes a broker returns at once.
   *
   * @defaultValue 52428800
   */
  readonly fetchMaxBytes?: number;
  /** The rack of the member. */
  readonly rackId?: string;
}

export type QueueSettings = Required<Omit<QueueConsumerOptions, 'from'>>;

export const queueSettingsOf = ({
  group,
  maxRecords = 500,
  maxWaitMs = 500,
  fetchMaxBytes = 50 * 1024 * 1024,
  rackId = '',
}: QueueConsumerOptions): QueueSettings => ({
  group,
  maxRecords,
  maxWaitMs,
  fetchMaxBytes,
  rackId,
});
