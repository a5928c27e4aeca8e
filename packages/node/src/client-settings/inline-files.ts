/**
 * Makes a client's settings independent of local keystore and truststore files, by replacing each file name with the
 * certificates and keys that the file contains. The settings can then be used on another machine, for example by a
 * broker that connects to another cluster.
 */
import { readClientSecurity } from './client-security.ts';
import type { ClientSettings } from './settings.ts';

const STORES = /^ssl\.(keystore|truststore|key)\./;

/**
 * Replaces the names of keystores and truststores with their certificates and keys. The name of a file with a token
 * stays, because the content of this file changes.
 *
 * @throws BrokerConfigError if the settings are wrong, or a file cannot be read
 */
export async function inlineFiles(settings: ClientSettings): Promise<ClientSettings> {
  const { tls } = await readClientSecurity(settings);
  if (tls === undefined) return settings;
  const { ca, key, cert } = tls;
  const inlined = new Map([...settings].filter(([name]) => !STORES.test(name)));
  if (ca !== undefined) inlined.set('ssl.truststore.certificates', [ca].flat().join('\n'));
  if (key !== undefined) inlined.set('ssl.keystore.key', String(key));
  if (cert !== undefined) inlined.set('ssl.keystore.certificate.chain', String(cert));
  return inlined;
}
