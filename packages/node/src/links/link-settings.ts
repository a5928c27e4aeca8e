/**
 * The settings of a link come from a client, which must not get at this machine's files or local services through them.
 * So only known settings are used, and an address is judged and used in its parsed form.
 */
import type { ClientSettings } from '../client-settings/settings.ts';
import { BrokerConfigError } from '../running-broker.ts';
import { checkKeyCost } from '../tls/read-material.ts';

const TOKEN_ENDPOINT = 'sasl.oauthbearer.token.endpoint.url';
const ALLOWED_ENDPOINTS = 'odradek.link.allowed.token.urls';

/** The values of these settings name nothing. Files of Kafka's tools have many others, which are left out. */
const PLAIN_VALUES: ReadonlySet<string> = new Set([
  'security.protocol',
  'sasl.mechanism',
  'sasl.jaas.config',
  'sasl.oauthbearer.client.credentials.client.id',
  'sasl.oauthbearer.client.credentials.client.secret',
  'sasl.oauthbearer.scope',
  'ssl.endpoint.identification.algorithm',
  'ssl.key.password',
  'ssl.keystore.key',
  'ssl.keystore.certificate.chain',
  'ssl.truststore.certificates',
]);

/** The broker has one thread, which decrypts the key and signs with it. An RSA key of 8,192 bits is within the limit. */
const KEY_CHARACTERS_MAX = 8_192;
const KEY_ITERATIONS_MAX = 100_000;

/**
 * Returns the settings that the link's client may use. `allowedUrls` is the broker's list of token endpoints.
 *
 * @throws BrokerConfigError with a message that says what to do. It contains no values.
 */
export function admittedSettings(
  settings: ClientSettings,
  allowedUrls: readonly string[],
): ClientSettings {
  const admitted = new Map<string, string>();
  for (const [key, value] of settings) {
    if (PLAIN_VALUES.has(key)) admitted.set(key, value);
    else if (value === '') continue;
    else if (key === TOKEN_ENDPOINT) admitted.set(key, admittedEndpoint(value, allowedUrls));
    // Leaving out a truststore would change whom the link trusts.
    else if (key.endsWith('.location')) throw namesFile(key);
  }
  const privateKey = admitted.get('ssl.keystore.key') ?? '';
  if (privateKey.length > KEY_CHARACTERS_MAX)
    throw new BrokerConfigError(
      `ssl.keystore.key of a link has at most ${KEY_CHARACTERS_MAX} characters: pass only the private key`,
    );
  checkKeyCost(privateKey, KEY_ITERATIONS_MAX);
  return admitted;
}

/**
 * The link sends the endpoint's answer to its source, and the client chooses both. A service on this machine or in its
 * network has no certificate of a public authority, so `https:` keeps the link away from it.
 */
function admittedEndpoint(text: string, allowedUrls: readonly string[]): string {
  const url = parsed(text);
  if (url?.protocol === 'file:') throw namesFile(TOKEN_ENDPOINT);
  const isHttp = url?.protocol === 'https:' || url?.protocol === 'http:';
  if (url === undefined || !isHttp || url.username !== '' || url.password !== '')
    throw new BrokerConfigError(
      `${TOKEN_ENDPOINT} of a link must be an address like https://id.example.com/token, without a user name`,
    );
  const isAllowed =
    allowedUrls.length === 0
      ? url.protocol === 'https:'
      : allowedUrls.some((it) => parsed(it)?.href === url.href);
  if (isAllowed) return url.href;
  throw new BrokerConfigError(
    `the broker does not allow links to use this ${TOKEN_ENDPOINT}: ${allowedUrls.length === 0 ? 'use https, or ' : ''}add the address to the broker's setting ${ALLOWED_ENDPOINTS}`,
  );
}

const parsed = (text: string): URL | undefined => (URL.canParse(text) ? new URL(text) : undefined);

const namesFile = (key: string): BrokerConfigError =>
  new BrokerConfigError(
    `${key} names a file, and a broker reads no files for links: pass certificates as text, as \`odradek link create\` does`,
  );
