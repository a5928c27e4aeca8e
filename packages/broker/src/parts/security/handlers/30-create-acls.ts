/**
 * CreateAcls: creates all valid ACLs in the request in one atomic change. Creating an ACL that already exists is not an
 * error.
 */
import { ErrorCode, createAclsRequest, createAclsResponse } from '@odradek/protocol';
import { parseAcl } from './acl-messages.ts';
import { handler } from '../../../handlers/handler.ts';
import { createAclsIn } from '../change-acls.ts';

export const createAcls = handler({
  name: 'CreateAcls',
  request: createAclsRequest,
  response: createAclsResponse,
  versions: [1, 3],
  notes:
    'Every broker forwards the request to the controller. Works even if authorizer.class.name is not set. Once a cluster has ACLs, every client needs rights. To prevent a lockout, the broker refuses the first ACLs if their creator could not alter the cluster afterwards.',
  async handle(broker, request) {
    const parsed = request.creations.map(parseAcl);
    const valid = parsed.flatMap((it) => (it.ok ? [it.value] : []));
    const created = await createAclsIn(broker, valid);
    return {
      results: parsed.map((it) => {
        const result = it.ok ? created : it;
        return result.ok
          ? { errorCode: ErrorCode.NONE, errorMessage: null }
          : { errorCode: result.errorCode, errorMessage: result.message };
      }),
    };
  },
});
