/** Apart from versions.ts, because writers need nothing else. */
import type { HeaderInput } from '@odradek/protocol';

/** The version of the topic in which the value was written, in decimal digits. A record without it has version 1. */
export const VERSION_HEADER = 'odradek.version';

export function withVersion(headers: readonly HeaderInput[], version: number): HeaderInput[] {
  const others = headers.filter(({ key }) => key !== VERSION_HEADER);
  if (version > 1)
    others.push({
      key: VERSION_HEADER,
      value: Uint8Array.from(`${version}`, (digit) => 48 + +digit),
    });
  return others;
}
