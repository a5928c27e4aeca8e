/**
 * Creates the server side of a SASL mechanism (PLAIN, SCRAM or OAUTHBEARER), and supplies it with what it needs to
 * verify a login, such as the stored user credentials.
 */
import type { CreateTokenVerifier, Cryptography, Logger, Random } from '@odradek/ports';
import { bytesToBase64 } from '@odradek/protocol/sasl';
import { BrokerFailure } from '../../../broker-options.ts';
import type { BrokerConfig } from '../../../config/index.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { SaslExchange } from '../../../security/exchange.ts';
import { usersOf } from '../../../security/jaas.ts';
import { oauthExchange } from './oauthbearer.ts';
import { passedOn, type CheckLogin } from './passed-on.ts';
import { plainExchange } from './plain.ts';
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../../security/scram-credential.ts';
import { ScramExchange } from './scram.ts';

export interface MechanismParts {
  readonly image: Pick<MetadataImage, 'scramUsers'>;
  readonly random: Random;
  readonly cryptography: Cryptography | undefined;
  readonly createTokenVerifier: CreateTokenVerifier | undefined;
  readonly logger?: Logger;
  /** Set in a gateway that passes logins on: lets the cluster check a login. Rejects with the reason of a refusal. */
  readonly checkLogin?: CheckLogin | undefined;
}

const NONCE_BYTES = 18;

/** `config` is the configuration of the mechanism on its listener. Throws BrokerFailure if the host lacks a part. */
export function mechanismOf(
  name: string,
  config: BrokerConfig,
  parts: MechanismParts,
): () => SaslExchange {
  if (parts.checkLogin !== undefined) return passedOn(name, config, parts.checkLogin);
  if (name === 'PLAIN') {
    const users = usersOf(config['sasl.jaas.config']);
    return () => plainExchange(users);
  }
  const scram = SCRAM_MECHANISMS.find((it) => it.name === name);
  return scram === undefined ? oauthOf(config, parts) : scramOf(scram, parts);
}

function scramOf(
  mechanism: ScramMechanism,
  { image, random, cryptography }: MechanismParts,
): () => SaslExchange {
  if (cryptography === undefined)
    throw new BrokerFailure(`${mechanism.name} needs WebCrypto, which this host does not have`);
  const { scramUsers } = image;
  return () =>
    new ScramExchange({
      mechanism,
      cryptography,
      newNonce: () => bytesToBase64(random.bytes(NONCE_BYTES)),
      find: (user) => scramUsers.get(mechanism.name, user),
      watchRemoval: (user) => scramUsers.watchRemoval(mechanism.name, user),
      decoyOf: (user) => scramUsers.decoy(cryptography, mechanism, user),
    });
}

function oauthOf(
  config: BrokerConfig,
  { createTokenVerifier, logger }: MechanismParts,
): () => SaslExchange {
  const jwksUrl = config['sasl.oauthbearer.jwks.endpoint.url'];
  if (createTokenVerifier === undefined || jwksUrl === null)
    throw new BrokerFailure('this host cannot check tokens for the SASL mechanism OAUTHBEARER');
  const verify = createTokenVerifier({
    jwksUrl,
    audiences: config['sasl.oauthbearer.expected.audience'],
    issuer: config['sasl.oauthbearer.expected.issuer'],
    clockSkewSeconds: config['sasl.oauthbearer.clock.skew.seconds'],
    onProblem: (message) => logger?.warn(message),
  });
  return () =>
    oauthExchange({
      verify,
      subjectClaim: config['sasl.oauthbearer.sub.claim.name'],
      scopeClaim: config['sasl.oauthbearer.scope.claim.name'],
    });
}
