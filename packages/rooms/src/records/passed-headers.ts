/** Which of the servers' headers count in a record to which a Kafka program has passed them on. */
import { VERSION_HEADER } from '@odradek/client/versions';
import type { HeaderInput } from '@odradek/protocol';
import { SEAL_HEADER, type SealScope, type TopicSeals } from '@odradek/protocol/seal';
import { AUTHOR_HEADER, MARK_HEADER, RESERVED_HEADERS } from './keys.ts';
import type { Content } from './room-record.ts';

/** Undefined for a record without a seal, all of whose headers count. */
export function sealScopeOf(
  seals: TopicSeals,
  { value, headers }: Omit<Content, 'key'>,
  room: string,
  key: string | null,
): SealScope | undefined {
  const seal = headers.findLast(isSeal)?.value;
  return seal ? seals.scopeOf(seal, room, key, value) : undefined;
}

const isSeal = ({ key }: HeaderInput): boolean => key === SEAL_HEADER;

/** The author stays, so that an erasure reaches what was derived from a user's records. A mark stays one, but says nothing. */
export function headersThatCount(
  headers: readonly HeaderInput[],
  scope: SealScope | undefined,
): readonly HeaderInput[] {
  if (scope === undefined || scope === 'record') return headers;
  return headers.flatMap((header) => {
    const { key } = header;
    if (key === MARK_HEADER) return { key, value: null };
    const stays = key === AUTHOR_HEADER || (key === VERSION_HEADER && scope === 'topic');
    return stays || !key.startsWith(RESERVED_HEADERS) ? header : [];
  });
}
