/** Reads damaged certificates, PKCS #12 files, encrypted keys and PEM texts. */
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import {
  DerError,
  WrongPassword,
  iterationsOfKey,
  readPem,
  readPkcs12,
  subjectOf,
} from '@odradek/transport/tls';
import { fuzz } from '../harness/fuzz.ts';
import { joined, repeated } from '../harness/mutation.ts';

const openssl = (args: string, input?: string): Buffer =>
  execFileSync('openssl', args.split(' '), { input, stdio: ['pipe', 'pipe', 'ignore'] });
const pem = openssl(
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout - -out - -days 2 -subj /O=Example/CN=alice',
).toString();

const hex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));
const node = (tag: number, ...parts: readonly Uint8Array[]): Uint8Array => {
  const content = joined(new Uint8Array(0), ...parts);
  const { length } = content;
  const size = length < 0x80 ? [length] : [0x83, length >> 16, length >> 8, length];
  return joined(Uint8Array.of(tag, ...size), content);
};
const sequence = (...parts: readonly Uint8Array[]): Uint8Array => node(0x30, ...parts);
const octets = (...parts: readonly Uint8Array[]): Uint8Array => node(0x04, ...parts);
const oid = (text: string): Uint8Array => node(0x06, hex(text));
const integer = (text: string): Uint8Array => node(0x02, hex(text));
const filled = (byte: number, size: number): Uint8Array => new Uint8Array(size).fill(byte);

const WORDS = [
  '3000',
  '3080',
  '2400',
  '0500',
  '0600',
  '1e0141',
  '1c04ffffffff',
  '02047fffffff',
].map(hex);
const isRefusal = (error: Error): boolean =>
  error instanceof DerError || error instanceof WrongPassword;

const COMMON_NAME = oid('550403');
const certificateOf = (...attributes: readonly Uint8Array[]): Uint8Array =>
  sequence(sequence(integer('01'), sequence(), sequence(), sequence(), sequence(...attributes)));
const attribute = (type: Uint8Array, value: Uint8Array): Uint8Array =>
  node(0x31, sequence(type, value));
/** UTF8String, PrintableString, TeletexString, UniversalString and BMPString. */
const STRING_TAGS = [0x0c, 0x13, 0x14, 0x1c, 0x1e];

fuzz(
  {
    name: 'the reader of subjects',
    wellFormed: (randomness) =>
      randomness.oneIn(4)
        ? new Uint8Array(new X509Certificate(pem).raw)
        : certificateOf(
            attribute(COMMON_NAME, node(randomness.pick(STRING_TAGS), hex('00000041'))),
          ),
    words: WORDS,
    costly: {
      'blanks inside a name': (size) =>
        certificateOf(attribute(COMMON_NAME, node(0x0c, hex('41'), filled(0x20, size), hex('41')))),
      'a long identifier': (size) =>
        certificateOf(attribute(node(0x06, filled(0xff, size), hex('01')), octets())),
      'many attributes': (size) =>
        certificateOf(repeated(attribute(COMMON_NAME, octets()), size / 11)),
      'half a character': (size) =>
        certificateOf(attribute(COMMON_NAME, node(0x1e, filled(0x41, size + 1)))),
      'characters beyond Unicode': (size) =>
        certificateOf(attribute(COMMON_NAME, node(0x1c, filled(0xff, size)))),
    },
    run: (certificate) => (subjectOf(certificate), 'accepted'),
    isRefusal,
  },
  300,
);

const PASSWORD = 'secret';
/** The reader's own limit allows seconds of work, because operators choose the iterations of their files. */
const ITERATIONS_MAX = 500;
const TRIPLE_DES = '-certpbe PBE-SHA1-3DES -keypbe PBE-SHA1-3DES';
// With a checksum, almost every damaged file would end at the checksum.
const stores = [
  '-iter 2',
  '-iter 2 -nomac',
  `-iter 2 -nomac ${TRIPLE_DES}`,
  '-nomac -certpbe NONE -keypbe NONE',
].map(
  (options) => new Uint8Array(openssl(`pkcs12 -export -passout pass:${PASSWORD} ${options}`, pem)),
);

const data = (content: Uint8Array): Uint8Array =>
  sequence(oid('2a864886f70d010701'), node(0xa0, content));
const storeOf = (content: Uint8Array, ...mac: readonly Uint8Array[]): Uint8Array =>
  sequence(integer('03'), data(content), ...mac);
const tripleDes = (count: string): Uint8Array =>
  sequence(oid('2a864886f70d010c0103'), sequence(octets(hex('00')), integer(count)));
const keyWith = (count: string): Uint8Array => sequence(tripleDes(count), octets(filled(0, 8)));
const macOf = (digest: Uint8Array, salt: Uint8Array): Uint8Array =>
  sequence(sequence(sequence(oid('2b0e03021a')), octets(digest)), octets(salt), integer('0100'));

fuzz(
  {
    name: 'the reader of PKCS #12 files',
    wellFormed: (randomness) => randomness.pick(stores),
    words: WORDS,
    costly: {
      'nested octet strings'(size) {
        const heads = Array.from({ length: size / 5 }, (_, depth) => {
          const length = 5 * depth;
          return Uint8Array.of(0x24, 0x83, length >> 16, length >> 8, length);
        });
        return storeOf(new Uint8Array(Buffer.concat(heads.reverse())));
      },
      'a long checksum': (size) =>
        storeOf(octets(sequence()), macOf(filled(1, size / 2), filled(2, size / 2))),
      'a key with many iterations'() {
        const bag = sequence(oid('2a864886f70d010c0a0102'), node(0xa0, keyWith('00ffffff')));
        return storeOf(octets(sequence(data(octets(sequence(bag))))));
      },
    },
    run: (file) => (readPkcs12(file, PASSWORD, PASSWORD, ITERATIONS_MAX), 'accepted'),
    isRefusal,
  },
  400,
);

const keys = ['-nocrypt', '-iter 2', '-scrypt', '-v1 PBE-SHA1-3DES'].map(
  (options) =>
    new Uint8Array(openssl(`pkcs8 -topk8 -outform DER -passout pass:${PASSWORD} ${options}`, pem)),
);

fuzz(
  {
    name: 'the reader of the iterations of a key',
    wellFormed: (randomness) => randomness.pick(keys),
    words: WORDS,
    run: (key) => (iterationsOfKey(key), 'accepted'),
    isRefusal,
  },
  400,
);

fuzz(
  {
    name: 'the reader of PEM',
    wellFormed: () => pem,
    words: ['-----BEGIN A-----', '-----END A-----', '-', ':'],
    costly: {
      'blocks without an end': (size) => repeated('-----BEGIN A-----', size / 17),
      'a long label': (size) => `-----BEGIN ${'A'.repeat(size)}`,
      'a long block without an end': (size) => `-----BEGIN A-----${'A'.repeat(size)}`,
    },
    run: (text) => (readPem(text).length === 2 ? 'accepted' : 'refused'),
  },
  400,
);
