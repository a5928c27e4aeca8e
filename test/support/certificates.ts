/** Uses openssl to create a certificate authority and certificates for tests. The files are in a temporary folder. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from './run.ts';
import { temporaryFolder } from './temporary-folder.ts';

export interface IssuedCertificate {
  /** Paths of PEM files: the certificate, its key, and both in one file. */
  readonly certificate: string;
  readonly key: string;
  readonly store: string;
}

export interface TestAuthority extends AsyncDisposable {
  readonly folder: string;
  /** The path of the authority's own certificate, in PEM. */
  readonly certificate: string;
  /**
   * `subject` has the format of openssl: "/O=Example/CN=alice". By default, the certificate is valid for the host names
   * of this machine.
   */
  issue(name: string, subject: string, hosts?: string): Promise<IssuedCertificate>;
  /** Runs openssl. Paths must be absolute. */
  openssl(...args: string[]): Promise<void>;
}

const LOCAL = 'DNS:localhost,IP:127.0.0.1';
const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];

export const createAuthority = async (name = 'Test CA'): Promise<TestAuthority> => {
  const folder = await temporaryFolder();
  const at = (file: string): string => join(folder.path, file);
  const openssl = async (...args: string[]): Promise<void> => {
    const { code, stderr } = await run('openssl', args);
    if (code !== 0) throw new Error(`openssl ${args.join(' ')}: ${stderr}`);
  };
  const certificate = at('ca.pem');
  const days = ['-days', '2'];
  const subject = ['-subj', `/CN=${name}`];
  await openssl(
    'req',
    '-x509',
    ...NEW_KEY,
    '-keyout',
    at('ca.key'),
    '-out',
    certificate,
    ...subject,
    ...days,
  );
  let issuedCount = 0;
  return {
    folder: folder.path,
    certificate,
    openssl,
    async issue(file, of, hosts = LOCAL) {
      const issued = {
        certificate: at(`${file}.pem`),
        key: at(`${file}.key`),
        store: at(`${file}-store.pem`),
      };
      const request = at(`${file}.csr`);
      await writeFile(at(`${file}.ext`), `subjectAltName=${hosts}\n`);
      await openssl('req', ...NEW_KEY, '-keyout', issued.key, '-out', request, '-subj', of);
      // The serial number is not stored in a file, as `-CAcreateserial` would do. Concurrent calls would overwrite such
      // a file.
      const signer = [
        '-CA',
        certificate,
        '-CAkey',
        at('ca.key'),
        '-set_serial',
        `${++issuedCount}`,
      ];
      const extensions = ['-extfile', at(`${file}.ext`)];
      await openssl(
        'x509',
        '-req',
        '-in',
        request,
        ...signer,
        ...extensions,
        '-out',
        issued.certificate,
        ...days,
      );
      const parts = [await readFile(issued.key), await readFile(issued.certificate)];
      await writeFile(issued.store, Buffer.concat(parts));
      return issued;
    },
    [Symbol.asyncDispose]: () => folder[Symbol.asyncDispose](),
  };
};
