/**
 * Formats the subject of a certificate as Java does (RFC 2253). Kafka's ACLs and ssl.principal.mapping.rules refer to
 * subjects in this format. Node's own format differs from Java's in the order of the subject's parts, and in which
 * characters are escaped.
 */
import { isUtf8 } from 'node:buffer';
import {
  DerError,
  Tag,
  childrenOf,
  present,
  readNodes,
  readObjectIdentifier,
  type DerNode,
} from './der.ts';

/** RFC 2253 has no other names. Java writes all other attributes as numbers. */
const NAMES: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.1': 'UID',
  '0.9.2342.19200300.100.1.25': 'DC',
};

/** The first field of a certificate is its version, which certificates of version 1 leave out. */
const VERSION_TAG = 0xa0;
const CODE_POINT_MAX = 0x10ffff;

/** `certificate` is in DER, as `X509Certificate.raw` has it. Throws DerError if its subject is damaged. */
export function subjectOf(certificate: Uint8Array): string {
  const [fields] = childrenOf(readNodes(certificate)[0]);
  const parts = childrenOf(fields);
  const afterVersion = parts[0]?.tag === VERSION_TAG ? parts.slice(1) : parts;
  // Serial number, signature algorithm, issuer, validity, subject.
  return formatName(present(afterVersion[4], Tag.SEQUENCE));
}

/** `name` is a Name in DER. The text begins with its last part. */
export const formatName = (name: DerNode): string =>
  childrenOf(name)
    .map((part) => childrenOf(part).map(formatAttribute).join('+'))
    .reverse()
    .join(',');

function formatAttribute(attribute: DerNode): string {
  const [type, value] = childrenOf(attribute);
  const identifier = readObjectIdentifier(type);
  const name = NAMES[identifier];
  return name === undefined
    ? `${identifier}=#${Buffer.from(present(value).whole).toString('hex')}`
    : `${name}=${escapeText(decodeText(present(value)))}`;
}

/** Never replaces bytes that it cannot decode, because two subjects would then have the same text. */
function decodeText({ tag, content }: DerNode): string {
  const bytes = Buffer.from(content);
  if (tag === Tag.BMP_STRING) {
    if (bytes.length % 2 === 0) return bytes.swap16().toString('utf16le');
  } else if (tag === Tag.UNIVERSAL_STRING) {
    const points = Array.from({ length: bytes.length >> 2 }, (_, at) => bytes.readUInt32BE(at * 4));
    if (bytes.length % 4 === 0 && points.every((it) => it <= CODE_POINT_MAX))
      return points.map((it) => String.fromCodePoint(it)).join('');
  } else if (isUtf8(bytes)) return bytes.toString('utf8');
  else if (tag === Tag.TELETEX_STRING) return bytes.toString('latin1');
  throw new DerError('has a name with invalid characters');
}

const escapeText = (text: string): string =>
  text
    .replaceAll(/[,=+<>#;"\\]/g, String.raw`\$&`)
    .replaceAll('\0', String.raw`\00`)
    // Without the look-behind, each blank inside the text would begin a search to the end of its run.
    .replaceAll(/^ +|(?<! ) +$/g, (blanks) => blanks.replaceAll(' ', String.raw`\ `));
