/**
 * Tells a topic that has moved from one that was created again. Both have a new id, but a move or a link also gives the
 * state topic a new one. So a row there notes the ids of both.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { ClientClosed } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { AppIdentity } from '../../wire/messages.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import type { RoomLog } from './writes/appender.ts';
import type { ServerWriter } from './writes/server-writer.ts';

/** A room of the state topic that no page can name. */
const ROOM = '\u0000lineage';
const KEY = 'topics';
/** Has `signedSinceMs` for an app that an earlier release has started. To add it to the other row would look like a move. */
const SIGNED_KEY = 'signed since';
const SECRET_BYTES = 32;
const ID_BYTES = 12;

interface NamedId {
  readonly name: string;
  readonly id: string;
}

interface TopicLineage extends NamedId {
  /** Its id in the cluster in which it was created. */
  readonly firstId: string;
  readonly stateId: string;
}

export interface Lineage {
  /** Signs the proofs that pages keep. It is made at the app's first start, so each later backup has it. */
  readonly secret: string;
  /** Missing if an earlier version has made the secret. */
  readonly createdMs?: number;
  /** When a server first ran that signs the ids of events (provenance.ts). */
  readonly signedSinceMs: number;
  readonly topics: readonly TopicLineage[];
}

interface LineageParts {
  readonly serverWriter: ServerWriter;
  readonly warnings: RareWarnings;
}

type StoredLineage = Omit<Lineage, 'signedSinceMs'> & { readonly signedSinceMs?: number };

/** Each page that connects needs the id. */
const IDS = /* @__PURE__ */ new WeakMap<Lineage, { copy: string | undefined; id: string }>();

/** What pages know the app by. */
export function identityOf(
  lineage: Lineage,
  environment: string | undefined,
  nowMs: number,
): AppIdentity {
  const copy = environment === 'production' ? undefined : environment;
  const { secret, createdMs } = lineage;
  let known = IDS.get(lineage);
  if (known === undefined || known.copy !== copy) {
    const digest = sha256(utf8Encode(JSON.stringify(['app', secret, copy])));
    IDS.set(lineage, (known = { copy, id: bytesToHex(digest.subarray(0, ID_BYTES)) }));
  }
  return {
    id: known.id,
    ageMs: createdMs === undefined ? undefined : Math.floor(nowMs - createdMs),
  };
}

/** Whether the app may have moved since the state topic's record at this offset was written. */
export async function mayHaveMovedSince({ partition }: RoomLog, offset: number): Promise<boolean> {
  return ((await partition.row(ROOM, KEY))?.offset ?? -1) > offset;
}

/** Whether the state topic is a copy, although a topic of the app is not. To be asked before `noteLineage`. */
export async function isStateReplaced(
  { partition }: RoomLog,
  topics: readonly NamedId[],
): Promise<boolean> {
  const row = await partition.despiteDamage(() => partition.row(ROOM, KEY));
  const known = row?.value ? (JSON.parse(utf8Decode(row.value)) as Lineage).topics : [];
  return known.some(
    (last) => last.stateId !== partition.topicId && topics.some(({ id }) => id === last.id),
  );
}

/** The result has an entry for each of `topics`. */
export async function noteLineage(
  parts: LineageParts,
  state: RoomLog,
  topics: readonly NamedId[],
): Promise<Lineage> {
  const { random, clock } = state.partition.client.cluster.host;
  const nowMs = Math.ceil(clock.wallTimeMs());
  let lineage: StoredLineage | undefined;
  await parts.serverWriter.change(state, ROOM, KEY, (stored) => {
    const stateId = state.partition.topicId;
    const before: StoredLineage = stored
      ? (JSON.parse(utf8Decode(stored)) as StoredLineage)
      : {
          secret: bytesToHex(random.bytes(SECRET_BYTES)),
          createdMs: nowMs,
          signedSinceMs: nowMs,
          topics: [],
        };
    const known = new Map(before.topics.map((it) => [it.name, it]));
    for (const { name, id } of topics) {
      const last = known.get(name);
      const isSame = last !== undefined && (last.id === id || last.stateId !== stateId);
      known.set(name, { name, id, firstId: isSame ? last.firstId : id, stateId });
    }
    lineage = { ...before, topics: [...known.values()] };
    const text = JSON.stringify(lineage);
    return stored && utf8Decode(stored) === text ? undefined : utf8Encode(text);
  });
  const signedSinceMs = lineage!.signedSinceMs ?? (await noteSigning(parts, state, nowMs));
  return { ...lineage!, signedSinceMs };
}

/** A server also starts with a full disk, so it does not wait for the write. If that fails, the next start notes a later time. */
async function noteSigning(
  { serverWriter, warnings }: LineageParts,
  state: RoomLog,
  nowMs: number,
): Promise<number> {
  const { partition } = state;
  const row = await partition.despiteDamage(() => partition.row(ROOM, SIGNED_KEY));
  if (row?.value) return Number(utf8Decode(row.value));
  const value = utf8Encode(String(nowMs));
  serverWriter
    .change(state, ROOM, SIGNED_KEY, (stored) => (stored ? undefined : value))
    .catch((error: unknown) => {
      if (error instanceof ClientClosed) return;
      warnings.warn(
        'the server could not note since when it signs the ids of events, so its next start notes a later time',
        { error },
      );
    });
  return nowMs;
}
