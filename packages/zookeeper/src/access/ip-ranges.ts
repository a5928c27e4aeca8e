/**
 * Checks whether an IP address is in the range that a ZooKeeper ACL names. In an ACL with the scheme "ip", the field
 * `id` holds this range: an IPv4 or IPv6 address with an optional prefix length, as in "10.0.0.0/8".
 */

interface Address {
  readonly value: bigint;
  readonly bits: number;
}

export const isIpId = (id: string): boolean => parseRange(id) !== undefined;

/** Returns a function that tells whether the host is in the range of an id. */
export function rangeMatcher(host: string): (id: string) => boolean {
  const address = parseAddress(host);
  return (id) => {
    const range = parseRange(id);
    if (range === undefined || address?.bits !== range.bits) return false;
    const ignored = BigInt(range.bits - range.prefix);
    return address.value >> ignored === range.value >> ignored;
  };
}

function parseRange(id: string): (Address & { readonly prefix: number }) | undefined {
  const [, text, length] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(id) ?? [];
  const address = parseAddress(text ?? '');
  if (address === undefined) return undefined;
  const prefix = length === undefined ? address.bits : Number(length);
  return prefix > address.bits ? undefined : { ...address, prefix };
}

function parseAddress(text: string): Address | undefined {
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(text)) {
    const parts = text.split('.').map(Number);
    return parts.some((it) => it > 255) ? undefined : join(parts, 8);
  }
  const halves = text.split('::').map((it) => (it === '' ? [] : it.split(':')));
  const [head = [], tail = []] = halves;
  const missing = 8 - head.length - tail.length;
  if (halves.length > 2 || (halves.length === 2 ? missing < 1 : missing !== 0)) return undefined;
  const groups = [...head, ...Array.from({ length: missing }, () => '0'), ...tail];
  if (!groups.every((it) => /^[0-9a-f]{1,4}$/i.test(it))) return undefined;
  return join(
    groups.map((it) => Number.parseInt(it, 16)),
    16,
  );
}

const join = (parts: readonly number[], partBits: number): Address => ({
  value: parts.reduce((value, part) => (value << BigInt(partBits)) | BigInt(part), 0n),
  bits: parts.length * partBits,
});
