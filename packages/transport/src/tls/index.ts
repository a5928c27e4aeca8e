export { subjectOf } from './distinguished-name.ts';
export { DerError } from './der.ts';
export { ITERATIONS_MAX, iterationsOfKey } from './key-cost.ts';
export { readPem } from './pem.ts';
export { readPkcs12, WrongPassword } from './pkcs12.ts';
export {
  ServerTls,
  verifiedCertificateOf,
  type ClientAuth,
  type TlsMaterial,
} from './server-tls.ts';
