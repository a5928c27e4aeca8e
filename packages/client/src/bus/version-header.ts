/** Apart from versions.ts, because writers need nothing else. */
import type { HeaderInput } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/utf8';

/** The version of the topic in which the value was written, in decimal digits. A record without it has version 1. */
export const VERSION_HEADER = 'odradek.version';

export function withVersion(headers: readonly HeaderInput[], version: number): HeaderInput[] {
  const others = headers.filter(({ key }) => key !== VERSION_HEADER);
  if (version > 1) others.push({ key: VERSION_HEADER, value: utf8Encode(`${version}`) });
  return others;
}
