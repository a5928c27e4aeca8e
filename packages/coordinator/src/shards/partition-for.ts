/**
 * Returns the partition of __consumer_offsets that stores the offsets and metadata of a group. The result is the same
 * as in Kafka. So Odradek finds the groups in logs that Kafka has written, and Kafka's tools find Odradek's groups.
 */
export function partitionFor(groupId: string, partitionCount: number): number {
  const hash = javaHashCode(groupId);
  // Like Kafka's Utils.abs: -2^31, which has no positive counterpart, becomes 0.
  return (hash === -0x80000000 ? 0 : Math.abs(hash)) % partitionCount;
}

/** Java's String.hashCode over UTF-16 code units, in 32 bits. */
function javaHashCode(text: string): number {
  let hash = 0;
  for (let index = 0; index < text.length; index++)
    hash = (Math.imul(hash, 31) + text.charCodeAt(index)) | 0;
  return hash;
}
