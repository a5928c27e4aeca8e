/**
 * Settings for TLS. A setting applies to all TLS listeners, or to a single listener if its key has the prefix
 * `listener.name.<listener>.`.
 */
import { mappingRulesProblem } from '../../security/certificate-principal.ts';
import { list, listOf, password, string, word } from '../key.ts';
import type { Validator } from '../key.ts';

const STORE_TYPES = ['PEM', 'PKCS12', 'JKS'];

const storeType: Validator = {
  check: (value) =>
    STORE_TYPES.includes((value as string).toUpperCase())
      ? undefined
      : `must be one of ${STORE_TYPES.join(', ')}`,
  text: STORE_TYPES.join(', '),
};

/** These settings can be changed for one listener while the broker runs. */
const replaceable = { isPerListener: true, updateMode: 'per-broker' } as const;
const fixed = { isPerListener: true } as const;

export const tlsKeys = {
  'ssl.keystore.type': string(null, {
    ...replaceable,
    valid: storeType,
    doc: "Format of ssl.keystore.location: PEM or PKCS12. If this key is not set, the broker detects the format. The value JKS, which is the default in Apache Kafka, is accepted but treated as PKCS12, because Java's keytool has written PKCS12 files by default since Java 9. The broker cannot read a file that really is in the older JKS format.",
  }),
  'ssl.keystore.location': string(null, {
    ...replaceable,
    importance: 'high',
    doc: "File with the broker's private key and its certificate chain. The broker notices within seconds when the file changes, and new connections get the new certificate.",
  }),
  'ssl.keystore.password': password({
    ...replaceable,
    importance: 'high',
    doc: 'Password of ssl.keystore.location. PEM files have none.',
  }),
  'ssl.key.password': password({
    ...replaceable,
    importance: 'high',
    doc: 'Password of the private key. For a PKCS12 file, the default is ssl.keystore.password.',
  }),
  'ssl.keystore.key': password({
    ...replaceable,
    importance: 'high',
    doc: 'Private key in PEM, in place of ssl.keystore.location.',
  }),
  'ssl.keystore.certificate.chain': password({
    ...replaceable,
    importance: 'high',
    doc: 'Certificate chain in PEM for ssl.keystore.key, beginning with the certificate of the broker.',
  }),
  'ssl.truststore.type': string(null, {
    ...replaceable,
    valid: storeType,
    doc: 'Format of ssl.truststore.location, as for ssl.keystore.type.',
  }),
  'ssl.truststore.location': string(null, {
    ...replaceable,
    importance: 'high',
    doc: 'File with the certificates of the authorities that sign the certificates of clients and of other brokers.',
  }),
  'ssl.truststore.password': password({
    ...replaceable,
    importance: 'high',
    doc: 'Password of ssl.truststore.location. PEM files have none.',
  }),
  'ssl.truststore.certificates': password({
    ...replaceable,
    importance: 'high',
    doc: 'Certificates of authorities in PEM, in place of ssl.truststore.location.',
  }),
  'ssl.client.auth': word('none', ['none', 'requested', 'required'], {
    ...fixed,
    doc: 'Whether clients prove their identity with a certificate. With "required", a client without one is refused. With "requested", it is accepted as User:ANONYMOUS. With "none", the broker ignores certificates.',
  }),
  'ssl.enabled.protocols': list(['TLSv1.2', 'TLSv1.3'], {
    ...fixed,
    valid: listOf(['TLSv1.2', 'TLSv1.3'], { mayBeEmpty: false }),
    doc: 'Versions of TLS that the broker accepts.',
  }),
  'ssl.cipher.suites': list(null, {
    ...fixed,
    importance: 'low',
    valid: listOf([], { mayBeEmpty: true }),
    doc: 'Cipher suites that the broker accepts, by their standard names, such as TLS_AES_256_GCM_SHA384. By default, the broker accepts those that Node.js considers safe.',
  }),
  'ssl.principal.mapping.rules': string('DEFAULT', {
    ...fixed,
    valid: {
      check: (value) => mappingRulesProblem(value as string),
      text: 'DEFAULT, RULE:pattern/replacement/[LU]',
    },
    doc: "Rules that turn the subject of a client's certificate into the name of its principal. The broker applies the first rule that matches the whole subject. RULE:pattern/replacement/ turns a subject that matches the pattern into the replacement. Add L or U after the last slash to change the result to lower or upper case. DEFAULT takes the subject as it is, for example CN=alice,O=Example.",
  }),
} as const;
