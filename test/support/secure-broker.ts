/**
 * Starts a broker with TLS and SASL for tests. The user alice can log in on its SASL_SSL listener with any of the
 * mechanisms PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Cluster } from '@odradek/client';
import { setPassword } from '@odradek/client/users';
import { createClientHost } from '@odradek/node';
import type { Logger } from '@odradek/ports';
import { SignJWT, exportJWK, generateKeyPair } from 'jose';
import { createAuthority, type TestAuthority } from './certificates.ts';
import { freePort } from './free-port.ts';
import { startInProcess, type InProcessBroker } from './in-process-broker.ts';

export interface SecureBroker extends InProcessBroker {
  readonly authority: TestAuthority;
  /** The address of the listener without login and TLS. */
  readonly open: string;
  /** A valid token of the user alice. */
  token(): Promise<string>;
}

export const PASSWORD = 'al,ice"s=secret';
export const LOGIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required';

export const startSecureBroker = async (
  options: { readonly config?: Readonly<Record<string, string>>; readonly logger?: Logger } = {},
): Promise<SecureBroker> => {
  const authority = await createAuthority();
  const { store } = await authority.issue('server', '/CN=broker');
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const jwks = join(authority.folder, 'jwks.json');
  await writeFile(jwks, JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid: '1' }] }));
  const port = await freePort();
  const broker = await startInProcess({
    memory: true,
    ...(options.logger && { logger: options.logger }),
    config: {
      listeners: `SASL_SSL://127.0.0.1:0,SASL_WSS://127.0.0.1:0,PLAINTEXT://127.0.0.1:${port}`,
      'ssl.keystore.location': store,
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      'sasl.jaas.config': `${LOGIN_MODULE} user_alice="${PASSWORD.replaceAll('"', '\\"')}";`,
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(jwks).href,
      'sasl.oauthbearer.expected.audience': 'odradek',
      ...options.config,
    },
  });
  const cluster = new Cluster(createClientHost(), { bootstrap: [{ host: '127.0.0.1', port }] });
  await setPassword(cluster, 'alice', PASSWORD);
  cluster.close();
  return {
    ...broker,
    authority,
    open: `127.0.0.1:${port}`,
    token: () =>
      new SignJWT({ sub: 'alice', aud: 'odradek' })
        .setProtectedHeader({ alg: 'ES256', kid: '1' })
        .setIssuedAt()
        .setExpirationTime('1 minute')
        .sign(privateKey),
    async dispose() {
      await broker.dispose();
      await authority[Symbol.asyncDispose]();
    },
  };
};
