/**
 * Clients that read new records at the end of a topic, for benchmarks with many clients. They do as little work as
 * possible for each record, so that the benchmark measures the server and not the clients.
 */
import type { LightLink, LinkTarget } from './light-link.ts';
import { openLightLink } from './light-link.ts';
import { fetchFrame, frameSplitter } from './wire.ts';

/** Called with the position of a record after the start: 0 is the first record that the follower must receive. */
export type OnRecord = (position: number) => void;

const FETCH_LIMITS = {
  maxBytes: 50 * 1024 * 1024,
  partitionBytes: 1024 * 1024,
  maxWaitMs: 5_000,
};
/** As in Odradek's client. */
const ANSWER_PARTS_MS = 300_000;
/** The fields of a Fetch v12 response before and after the name of its only topic. */
const BYTES_BEFORE_NAME = 4 + 1 + 4 + 2 + 4 + 1 + 1;
const PARTITION_INDEX_BYTES = 1 + 4;
const BYTES_TO_ABORTED = PARTITION_INDEX_BYTES + 2 + 8 + 8 + 8;
const BYTES_TO_RECORDS = BYTES_TO_ABORTED + 1 + 4;
/** Positions in the header of a record batch. */
const BATCH = { length: 8, lastOffsetDelta: 23, headerBytes: 61 };

/** Follows a partition with Fetch requests, each of which waits for new records. */
export const followKafka = async (
  target: LinkTarget,
  topic: string,
  start: number,
  onRecord: OnRecord,
  answerPartsMs: number = ANSWER_PARTS_MS,
): Promise<LightLink> => {
  const request = fetchFrame(topic, [start], { ...FETCH_LIMITS, answerPartsMs });
  const offsetAt = positionOfOffset(topic);
  let next = start;
  const link = await openLightLink(
    target,
    frameSplitter((frame) => {
      const partition = BYTES_BEFORE_NAME + topic.length;
      const errorCode = frame.readInt16BE(partition + PARTITION_INDEX_BYTES);
      if (errorCode !== 0) throw new Error(`a fetch failed with error ${errorCode}`);
      const end = nextOffset(frame, partition + BYTES_TO_RECORDS, next);
      while (next < end) onRecord(next++ - start);
      // The last field of a response says whether the broker sends another one without a request.
      if (frame.at(-1) === 0) send();
    }),
  );
  const send = (): void => {
    const bytes = Buffer.from(request);
    bytes.writeBigInt64BE(BigInt(next), offsetAt);
    link.send(bytes);
  };
  send();
  return link;
};

/** The position of the offset in a request. It is where two requests with different offsets differ. */
const positionOfOffset = (topic: string): number => {
  const [low, high] = [0, 2 ** 52].map((it) => fetchFrame(topic, [it], FETCH_LIMITS));
  return low!.findIndex((byte, at) => byte !== high![at]) - 1;
};

/** Reads the records field at this position, and returns the offset after its last batch. */
const nextOffset = (frame: Buffer, at: number, from: number): number => {
  let position = at;
  // The length is a varint. Its value plus one is sent, so 0 and 1 mean that there are no records.
  let size = 0;
  for (let shift = 0; ; shift += 7) {
    const byte = frame[position++]!;
    size += (byte & 0x7f) * 2 ** shift;
    if (byte < 0x80) break;
  }
  const end = position + size - 1;
  let next = from;
  while (position + BATCH.headerBytes <= end) {
    next =
      Number(frame.readBigInt64BE(position)) +
      frame.readInt32BE(position + BATCH.lastOffsetDelta) +
      1;
    position += 12 + frame.readInt32BE(position + BATCH.length);
  }
  return next;
};

/** Subscribes to a subject of a NATS server. The first four bytes of each message are its position. */
export const followNats = async (
  target: LinkTarget,
  subject: string,
  onRecord: OnRecord,
): Promise<LightLink> => {
  let subscribed: () => void = () => {};
  const ready = new Promise<void>((resolve) => (subscribed = resolve));
  const link = await openLightLink(
    target,
    natsReader((line, payload) => {
      if (line.startsWith('MSG')) onRecord(payload.readUInt32BE(0));
      else if (line === 'PONG') subscribed();
      else if (line === 'PING') link.send(Buffer.from('PONG\r\n'));
      else if (line.startsWith('-ERR')) throw new Error(`NATS: ${line}`);
    }),
  );
  link.send(Buffer.from(`CONNECT {"verbose":false}\r\nSUB ${subject} 1\r\nPING\r\n`));
  await ready;
  return link;
};

const NEW_LINE = '\r\n';

/** Splits the bytes from a NATS server into lines and, after a MSG line, its payload. */
const natsReader = (onLine: (line: string, payload: Buffer) => void): ((chunk: Buffer) => void) => {
  let rest = Buffer.alloc(0);
  return (chunk) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let at = 0;
    for (;;) {
      const end = bytes.indexOf(NEW_LINE, at);
      if (end < 0) break;
      const line = bytes.toString('latin1', at, end);
      const size = line.startsWith('MSG')
        ? Number(line.slice(line.lastIndexOf(' '))) + NEW_LINE.length
        : 0;
      const from = end + NEW_LINE.length;
      if (from + size > bytes.length) break;
      onLine(line, bytes.subarray(from, from + size));
      at = from + size;
    }
    rest = Buffer.from(bytes.subarray(at));
  };
};
