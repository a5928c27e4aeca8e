/**
 * Settings for authentication with SASL. Most of them can be set for a single listener, or for one SASL mechanism of a
 * listener (listener-config.ts).
 */
import { parseJaas } from '../../../security/jaas.ts';
import {
  boolean,
  atLeast,
  int,
  list,
  listOf,
  long,
  oneOf,
  password,
  string,
} from '../../../config/key.ts';
import type { Validator } from '../../../config/key.ts';

const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'];

const jaas: Validator = {
  check(value) {
    const parsed = parseJaas(value as string);
    return parsed.ok ? undefined : parsed.reason;
  },
  text: 'MODULE required OPTION="VALUE" ...;',
};

/** Both names of Apache Kafka's class that checks tokens: Kafka 4.1 moved the class to another package. */
const TOKEN_VALIDATORS = ['oauthbearer', 'oauthbearer.secured'].map(
  (name) => `org.apache.kafka.common.security.${name}.OAuthBearerValidatorCallbackHandler`,
);

const address: Validator = {
  check: (value) =>
    /^(https?:\/\/[^/\s]+|file:\/\/)\S*$/.test(value as string)
      ? undefined
      : 'must begin with https://, http:// or file://',
  text: 'https://..., http://..., file://...',
};

export const saslKeys = {
  'sasl.enabled.mechanisms': list([], {
    isPerListener: true,
    valid: listOf(MECHANISMS, { mayBeEmpty: true }),
    doc: "SASL mechanisms with which clients may authenticate, on listeners with a protocol such as SASL_PLAINTEXT. Apache Kafka's default is GSSAPI (Kerberos), which is not supported.",
  }),
  'sasl.jaas.config': password({
    isPerListener: true,
    valid: jaas,
    doc: 'Users and passwords for the mechanism PLAIN, in the format of Java\'s login modules: `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="her-password" user_bob="his-password";`. Usually set for one listener, as `listener.name.sasl_plaintext.plain.sasl.jaas.config`.',
  }),
  'sasl.server.max.receive.size': int(524_288, {
    valid: atLeast(1),
    doc: 'Maximum size of a request before the client is authenticated, in bytes.',
  }),
  'connection.failed.authentication.delay.ms': int(100, {
    importance: 'low',
    valid: atLeast(0),
    doc: 'Time after which the broker answers a failed authentication and closes the connection, in milliseconds. It slows down attempts to guess a password.',
  }),
  'connections.max.reauth.ms': long(0, {
    isPerListener: true,
    valid: atLeast(0),
    doc: 'Time after which a client must authenticate again, in milliseconds (KIP-368). The broker closes the connection of a client that does not. 0 means no limit. With the mechanism OAUTHBEARER, a client must also authenticate again before its token expires.',
  }),
  'sasl.oauthbearer.jwks.endpoint.url': string(null, {
    isPerListener: true,
    valid: address,
    doc: 'Address of the public keys of the identity provider that signs the tokens for the mechanism OAUTHBEARER (JWKS), for example https://id.example.com/keys or file:///etc/odradek/jwks.json. The broker accepts the signatures RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512 and EdDSA.',
  }),
  'sasl.oauthbearer.expected.audience': list([], {
    isPerListener: true,
    importance: 'low',
    valid: listOf([], { mayBeEmpty: true }),
    doc: 'Audiences of this broker: a token must be meant for one of them (claim aud). If the list is empty, tokens that have an audience are refused.',
  }),
  'sasl.oauthbearer.expected.issuer': string(null, {
    isPerListener: true,
    importance: 'low',
    doc: 'Issuer that a token must have (claim iss). If this key is not set, a validly signed token may have any issuer.',
  }),
  'sasl.oauthbearer.sub.claim.name': string('sub', {
    isPerListener: true,
    importance: 'low',
    doc: 'Name of the token claim that contains the user name.',
  }),
  'sasl.oauthbearer.scope.claim.name': string('scope', {
    isPerListener: true,
    importance: 'low',
    doc: 'Name of the token claim that contains the scopes. The broker checks its type (a string or a list of strings) but does not use the scopes.',
  }),
  'sasl.oauthbearer.clock.skew.seconds': int(30, {
    isPerListener: true,
    importance: 'low',
    valid: atLeast(0),
    doc: 'How much the clocks of the issuer and of the broker may differ, in seconds.',
  }),
  'odradek.link.allowed.token.urls': list([], {
    importance: 'low',
    valid: listOf([], { mayBeEmpty: true }),
    doc: 'Addresses from which links may get their tokens (sasl.oauthbearer.token.endpoint.url in the settings of a link). If the list is empty, links may use every https address, and no http address.',
  }),
  'odradek.gateway.forward.logins': boolean(false, {
    doc: 'Applies only to `odradek gateway`, a proxy for a Kafka cluster. If true, the gateway logs in to the cluster with the credentials of each client: its name and password (PLAIN) or its token (OAUTHBEARER). The cluster checks the login and applies its access rules.',
  }),
  'sasl.server.callback.handler.class': string(null, {
    isPerListener: true,
    valid: oneOf(TOKEN_VALIDATORS),
    noEffect: 'the broker itself checks tokens of the mechanism OAUTHBEARER',
    doc: 'Java class that checks credentials in Apache Kafka.',
  }),
} as const;
