/**
 * Formats the subject of a certificate as Java does (RFC 2253). Kafka's ACLs and ssl.principal.mapping.rules refer to
 * subjects in this format. Node's own format differs from Java's in the order of the subject's parts, and in which
 * characters are escaped.
 */
import { Tag, childrenOf, present, readNodes, readObjectIdentifier, type DerNode } from './der.ts';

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

/** `certificate` is in DER, as `X509Certificate.raw` has it. */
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

function decodeText({ tag, content }: DerNode): string {
  if (tag === Tag.BMP_STRING) return Buffer.from(content).swap16().toString('utf16le');
  if (tag === Tag.UNIVERSAL_STRING) {
    const view = new DataView(content.buffer, content.byteOffset, content.byteLength);
    return Array.from({ length: Math.floor(content.length / 4) }, (_, index) =>
      String.fromCodePoint(view.getUint32(index * 4)),
    ).join('');
  }
  return Buffer.from(content).toString('utf8');
}

const escapeText = (text: string): string =>
  text
    .replaceAll(/[,=+<>#;"\\]/g, String.raw`\$&`)
    .replaceAll('\0', String.raw`\00`)
    .replaceAll(/^ +| +$/g, (blanks) => blanks.replaceAll(' ', String.raw`\ `));
