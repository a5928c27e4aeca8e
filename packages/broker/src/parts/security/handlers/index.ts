import { saslHandshake } from './17-sasl-handshake.ts';
import { describeAcls } from './29-describe-acls.ts';
import { createAcls } from './30-create-acls.ts';
import { deleteAcls } from './31-delete-acls.ts';
import { saslAuthenticate } from './36-sasl-authenticate.ts';
import { describeUserScramCredentials } from './50-describe-user-scram-credentials.ts';
import { alterUserScramCredentials } from './51-alter-user-scram-credentials.ts';

export const securityHandlers = [
  saslHandshake,
  describeAcls,
  createAcls,
  deleteAcls,
  saslAuthenticate,
  describeUserScramCredentials,
  alterUserScramCredentials,
] as const;
