const MAPPED_IPV4 = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i;
const GROUPS = 8;

/**
 * Converts the address of a client to the form in which ACLs compare addresses. This is the form of Java's InetAddress:
 * "127.0.0.1", and "0:0:0:0:0:0:0:1" for the IPv6 address "::1". The input may also be "/127.0.0.1", "[::1]" or
 * "fe80::1%eth0".
 */
export function canonicalHost(text: string): string {
  const plain = text.replace(/^\//, '').replace(/^\[|\]$/g, '');
  if (!plain.includes(':')) return plain;
  const mapped = MAPPED_IPV4.exec(plain);
  if (mapped !== null) return mapped[1]!;
  const [address = ''] = plain.split('%');
  const [head = '', tail] = address.split('::');
  const first = groupsOf(head);
  const last = tail === undefined ? [] : groupsOf(tail);
  const zeros = tail === undefined ? 0 : Math.max(0, GROUPS - first.length - last.length);
  return [...first, ...new Array<string>(zeros).fill('0'), ...last].join(':');
}

const NAME = /^[\p{L}\p{N}._-]{1,253}$/u;
const IPV6 = /^[\da-f.]{0,4}(:[\da-f.]{0,15}){2,8}(%[\w.-]{1,32})?$/i;

/**
 * Whether a text from a client is a host name or an IP address, and nothing else. A host becomes part of URLs, where "/",
 * "@" or "#" would choose another server or path. An IPv6 address may have brackets.
 */
export const isHost = (text: string): boolean =>
  NAME.test(text) || IPV6.test(text.replace(/^\[(.*)\]$/, '$1'));

export const isLoopbackHost = (host: string): boolean =>
  /^(127\.\d+\.\d+\.\d+|0:0:0:0:0:0:0:1|localhost)$/i.test(canonicalHost(host));

/** Clients in the broker's own page or process have a name in place of an address. */
export const isOtherMachine = (clientHost: string): boolean =>
  /^[\d.]+$|^[\da-f]+(:[\da-f]+){7}$/.test(canonicalHost(clientHost)) &&
  !isLoopbackHost(clientHost);

const groupsOf = (text: string): readonly string[] =>
  text === '' ? [] : text.split(':').map((it) => it.toLowerCase().replace(/^0+(?=.)/, ''));
