/**
 * AlterUserScramCredentials: sets and deletes SCRAM credentials (KIP-554). The broker does not store the salted
 * password from the request, only the keys derived from it.
 */
import { deriveScramKeys, type Cryptography } from '@odradek/ports/cryptography';
import {
  ErrorCode,
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse,
  type Body,
  type Input,
} from '@odradek/protocol';
import { type ScramChange, alterScramUsers } from '../change-scram-users.ts';
import { SCRAM_MECHANISMS } from '../../../security/scram-credential.ts';
import { handler } from '../../../handlers/handler.ts';
import { refusalOf } from '../../../handlers/refusals.ts';

type Upsertion = Body<typeof alterUserScramCredentialsRequest>['upsertions'][number];

const NO_KEY = new Uint8Array(0);

export const alterUserScramCredentials = handler({
  name: 'AlterUserScramCredentials',
  request: alterUserScramCredentialsRequest,
  response: alterUserScramCredentialsResponse,
  versions: [0, 0],
  notes: 'Every broker forwards the request to the controller.',
  async handle(broker, request) {
    const { cryptography } = broker;
    if (cryptography === undefined)
      return refusalOf(alterUserScramCredentialsResponse, request, {
        errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM,
        errorMessage: 'the host of this broker has no WebCrypto',
      }) as Input<typeof alterUserScramCredentialsResponse>;
    const changes: ScramChange[] = request.deletions.map(({ name, mechanism }) => ({
      user: name,
      mechanism,
      credential: null,
    }));
    for (const upsertion of request.upsertions)
      changes.push(await changeOf(upsertion, cryptography));
    const altered = await alterScramUsers(broker, changes);
    const results = altered.ok
      ? altered.value
      : [...new Set(changes.map((it) => it.user))].map((user) => ({ user, decision: altered }));
    return {
      results: results.map(({ user, decision }) => ({
        user,
        errorCode: decision.ok ? ErrorCode.NONE : decision.errorCode,
        errorMessage: decision.ok ? null : decision.message,
      })),
    };
  },
});

const changeOf = async (
  { name, mechanism, iterations, salt, saltedPassword }: Upsertion,
  cryptography: Cryptography,
): Promise<ScramChange> => {
  const known = SCRAM_MECHANISMS.find((it) => it.type === mechanism);
  const keys =
    known === undefined || saltedPassword.length === 0
      ? { storedKey: NO_KEY, serverKey: NO_KEY }
      : await deriveScramKeys(cryptography, known.hash, saltedPassword);
  // The salt is copied, so that it does not keep the whole request in memory.
  return { user: name, mechanism, credential: { ...keys, salt: salt.slice(), iterations } };
};
