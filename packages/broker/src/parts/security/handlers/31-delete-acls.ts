/** DeleteAcls: deletes the ACLs that match the filters of the request, and returns the deleted ACLs. */
import { ErrorCode, deleteAclsRequest, deleteAclsResponse } from '@odradek/protocol';
import { entryOf, parseAclFilter, patternOf } from './acl-messages.ts';
import { handler } from '../../../handlers/handler.ts';
import { deleteAclsIn } from '../change-acls.ts';

export const deleteAcls = handler({
  name: 'DeleteAcls',
  request: deleteAclsRequest,
  response: deleteAclsResponse,
  versions: [1, 3],
  notes: 'Every broker forwards the request to the controller.',
  async handle(broker, request) {
    const parsed = request.filters.map(parseAclFilter);
    const valid = parsed.flatMap((it) => (it.ok ? [it.value] : []));
    const deleted = await deleteAclsIn(broker, valid);
    let next = 0;
    return {
      filterResults: parsed.map((it) => {
        const refusal = it.ok ? deleted : it;
        if (!refusal.ok)
          return {
            errorCode: refusal.errorCode,
            errorMessage: refusal.message,
            matchingAcls: [],
          };
        const acls = deleted.ok ? deleted.value[next++]! : [];
        return {
          errorCode: ErrorCode.NONE,
          errorMessage: null,
          matchingAcls: acls.map((acl) => ({
            errorCode: ErrorCode.NONE,
            errorMessage: null,
            ...patternOf(acl),
            ...entryOf(acl),
          })),
        };
      }),
    };
  },
});
