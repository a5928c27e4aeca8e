/**
 * DescribeUserScramCredentials: returns the SCRAM mechanisms for which users have credentials (KIP-554). The response
 * contains no secrets.
 */
import {
  ErrorCode,
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse,
} from '@odradek/protocol';
import type { BrokerServices } from '../../../services.ts';
import { SCRAM_MECHANISMS } from '../../../security/scram-credential.ts';
import { handler } from '../../../handlers/handler.ts';
import { splitDuplicates } from '../../../handlers/split-duplicates.ts';

export const describeUserScramCredentials = handler({
  name: 'DescribeUserScramCredentials',
  request: describeUserScramCredentialsRequest,
  response: describeUserScramCredentialsResponse,
  versions: [0, 0],
  handle(broker, { users }) {
    const wanted = (users ?? []).map((it) => it.name);
    // An empty list requests all users, like null.
    const names = wanted.length === 0 ? broker.image.scramUsers.names() : wanted;
    const { unique, duplicates } = splitDuplicates(names, (name) => name);
    return {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      results: [
        ...unique.map((user) => describe(broker, user)),
        ...duplicates.map((user) => ({
          user,
          errorCode: ErrorCode.DUPLICATE_RESOURCE,
          errorMessage: 'the request contains the user more than once',
          credentialInfos: [],
        })),
      ],
    };
  },
});

const describe = ({ image }: BrokerServices, user: string) => {
  const credentialInfos = SCRAM_MECHANISMS.flatMap(({ name, type }) => {
    const credential = image.scramUsers.get(name, user);
    return credential === undefined ? [] : [{ mechanism: type, iterations: credential.iterations }];
  });
  const exists = credentialInfos.length > 0;
  return {
    user,
    errorCode: exists ? ErrorCode.NONE : ErrorCode.RESOURCE_NOT_FOUND,
    errorMessage: exists ? null : 'the user has no SCRAM credential',
    credentialInfos,
  };
};
