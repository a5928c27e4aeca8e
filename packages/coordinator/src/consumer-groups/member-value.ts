/**
 * Encodes and decodes ConsumerGroupMemberMetadataValue, the record in __consumer_offsets that stores the subscription
 * of a group member. Other records are declared as schemas (schemas.ts). This one needs its own codec, because it has a
 * nullable struct in a tagged field, which Odradek's schemas cannot express.
 */
import { decode, write, Writer } from '@odradek/protocol';
import type { Reader } from '@odradek/protocol';
import type { MemberSubscription } from './group-records.ts';
import { classicMemberMetadata, VALUE_VERSION } from './schemas.ts';

const CLASSIC_TAG = 0;
/** The tagged field contains a struct or null. Kafka encodes the null as a zero byte. */
const NULL_MARK = 0;
const VALUE_MARK = 1;

export function writeMember(writer: Writer, member: MemberSubscription): void {
  writer.compactNullableString(member.instanceId);
  writer.compactNullableString(member.rackId);
  writer.compactString(member.clientId);
  writer.compactString(member.clientHost);
  writer.unsignedVarint(member.topics.length + 1);
  for (const topic of member.topics) writer.compactString(topic);
  writer.compactNullableString(member.pattern);
  writer.int32(member.rebalanceTimeoutMs);
  writer.compactNullableString(member.assignor);
  const classic = new Writer();
  classic.unsignedVarint(member.classic === null ? NULL_MARK : VALUE_MARK);
  if (member.classic !== null) {
    const { sessionTimeoutMs, protocols: supportedProtocols } = member.classic;
    write(classicMemberMetadata, VALUE_VERSION, { sessionTimeoutMs, supportedProtocols }, classic);
  }
  writer.unsignedVarint(1);
  writer.unsignedVarint(CLASSIC_TAG);
  writer.unsignedVarint(classic.length);
  for (const chunk of classic.finish()) writer.raw(chunk);
}

/** Throws MalformedFrame. */
export function readMember(reader: Reader): MemberSubscription {
  const text = (): string => reader.compactNullableString() ?? reader.fail('a string is null');
  return {
    instanceId: reader.compactNullableString(),
    rackId: reader.compactNullableString(),
    clientId: text(),
    clientHost: text(),
    topics: Array.from({ length: Math.max(reader.compactArrayLength(1, 1), 0) }, text),
    pattern: reader.compactNullableString() ?? '',
    rebalanceTimeoutMs: reader.int32(),
    assignor: reader.compactNullableString(),
    classic: readClassic(reader),
  };
}

function readClassic(reader: Reader): MemberSubscription['classic'] {
  let classic: MemberSubscription['classic'] = null;
  for (let fields = reader.unsignedVarint(); fields > 0; fields--) {
    const tag = reader.unsignedVarint();
    const size = reader.unsignedVarint();
    if (tag !== CLASSIC_TAG) {
      reader.skip(size);
      continue;
    }
    const outerEnd = reader.enter(size);
    if (reader.unsignedVarint() !== NULL_MARK) {
      const found = decode(classicMemberMetadata, VALUE_VERSION, reader);
      classic = {
        sessionTimeoutMs: found.sessionTimeoutMs,
        // Copied, because these bytes are stored as long as the member and must not keep the whole batch in memory.
        protocols: found.supportedProtocols.map(({ name, metadata }) => ({
          name,
          metadata: metadata.slice(),
        })),
      };
    }
    reader.leave(outerEnd);
  }
  return classic;
}
