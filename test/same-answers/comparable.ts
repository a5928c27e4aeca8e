/**
 * Prepares responses of Odradek and of Apache Kafka for a comparison. This module sorts the lists in a response. It
 * also removes the fields that are allowed to differ, such as ids, addresses and error messages.
 */

/** Shortens bytes and long strings, so that a failure is readable. */
export const short = (_: string, value: unknown): unknown =>
  value instanceof Uint8Array
    ? `${value.length} bytes`
    : typeof value === 'string' && value.length > 60
      ? `${value.length} characters`
      : value;

/** Fields whose values differ between two brokers, and texts for people. */
const IGNORED = new Set([
  // For a repeated batch, Kafka returns the time of the first one. It also reports fewer synonyms.
  'logAppendTimeMs',
  'synonyms',
  'topicAuthorizedOperations',
  'errorMessage',
  'acknowledgeErrorMessage',
  'batchIndexErrorMessage',
  'message',
  'throttleTimeMs',
  'topicId',
  'clusterId',
  'port',
  'brokers',
  'supportedFeatures',
  'finalizedFeatures',
  'finalizedFeaturesEpoch',
  'zkMigrationReady',
  'memberVersions',
  'stalledReplicas',
  'documentation',
  'apiKeys',
  'recordErrors',
  'nodeEndpoints',
  'eligibleLeaderReplicas',
  'lastKnownElr',
  'authorizedOperations',
  'configType',
]);

/**
 * Keys of the topic configuration that are not compared. Odradek does not have some of them, and the values of others
 * differ. For example, Odradek flushes each record by default before it acknowledges it (`flush.messages`), and Kafka
 * has a second default for `min.insync.replicas`.
 */
const OTHER_KEYS =
  /^(compression\..*\.level|flush\.messages|min\.insync\.replicas|follower\..*|leader\..*|remote\..*|local\..*|.*\.internal|errors\..*|odradek\..*)$/;

const isCompared = (it: unknown): boolean =>
  typeof it !== 'object' || it === null || !('name' in it) || !OTHER_KEYS.test(String(it.name));

/** Odradek's tagged fields, with the values that they have when they are not sent. Kafka's clients must not get them. */
const UNSENT: ReadonlyMap<string, string> = new Map([
  ['startRule', '0'],
  ['givenUp', '[]'],
  ['archivingCount', '0'],
  ['deadLetterTopic', 'null'],
  ['deadLetterProblem', '""'],
  ['wallTimeMs', '-1'],
  ['clusterContact', '0'],
  ['verdict', '0'],
]);

const isUnsent = (key: string, value: unknown): boolean =>
  UNSENT.has(key) && UNSENT.get(key) === JSON.stringify(value);

/** These epochs count the assignments of a group. Their number depends on the time between requests. */
const EPOCHS = /^(group|assignment|member)Epoch$/;
const isEpochOfGroup = (key: string, of: object): boolean =>
  EPOCHS.test(key) && ('assignmentEpoch' in of || 'clientHost' in of);

/** Sorts a list, since the order of topics and keys has no meaning. */
const sorted = (all: unknown[]): unknown[] =>
  all.toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));

/** Positions in the header of a record batch, which has at least 61 bytes. */
const BATCH = { length: 8, crc: 17, producerId: 43, headerBytes: 61 };

/**
 * Clears the producer ids in record batches, and the checksums that depend on them. Odradek begins at a random producer
 * id, and Kafka at 0. Other bytes stay as they are.
 */
const withoutProducerIds = (bytes: Uint8Array): Buffer => {
  const copy = Buffer.from(bytes);
  for (let at = 0; at + BATCH.headerBytes <= copy.length;) {
    if (copy.readBigInt64BE(at + BATCH.producerId) >= 0n) {
      copy.fill(0, at + BATCH.crc, at + BATCH.crc + 4);
      copy.fill(0, at + BATCH.producerId, at + BATCH.producerId + 8);
    }
    at += 12 + Math.max(0, copy.readInt32BE(at + BATCH.length));
  }
  return copy;
};

/** Returns a response without the differences that are allowed. Replaces `memberId` with a fixed text. */
export const comparable = (value: unknown, memberId?: string): unknown => {
  if (value instanceof Uint8Array) return withoutProducerIds(value).toString('hex');
  if (Array.isArray(value))
    return sorted(value.filter(isCompared).map((it) => comparable(it, memberId)));
  if (typeof value === 'string')
    return memberId !== undefined && value === memberId ? 'the member' : value;
  if (typeof value !== 'object' || value === null) return value;
  // In a response to a member of a share group, Kafka sets both fields to 0 if there is no new leader.
  if ('leaderId' in value && value.leaderId === 0) return { leaderId: -1, leaderEpoch: -1 };
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key, it]) => !IGNORED.has(key) && !isUnsent(key, it) && !isEpochOfGroup(key, value))
      // Kafka sometimes returns the log start offset for a rejected produce.
      .filter(([key]) => key !== 'logStartOffset' || !('baseOffset' in value))
      // If a partition cannot be read, one broker returns null here and the other one an empty list.
      .filter(
        ([key]) =>
          key !== 'abortedTransactions' || !('errorCode' in value) || value.errorCode === 0,
      )
      .map(([key, it]) => [
        key,
        key === 'sessionId' && it !== 0 ? 'a session' : comparable(it, memberId),
      ]),
  );
};
