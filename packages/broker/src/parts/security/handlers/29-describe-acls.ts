/** DescribeAcls: returns the ACLs that match a filter, grouped by resource pattern. */
import { ErrorCode, describeAclsRequest, describeAclsResponse } from '@odradek/protocol';
import { isSelected, type Acl } from '../../../security/acl.ts';
import { entryOf, parseAclFilter, patternOf } from './acl-messages.ts';
import { handler } from '../../../handlers/handler.ts';

export const describeAcls = handler({
  name: 'DescribeAcls',
  request: describeAclsRequest,
  response: describeAclsResponse,
  versions: [1, 3],
  notes:
    'Works even if authorizer.class.name is not set. Without that setting, Apache Kafka returns SECURITY_DISABLED.',
  handle({ image }, request) {
    const filter = parseAclFilter(request);
    if (!filter.ok)
      return { errorCode: filter.errorCode, errorMessage: filter.message, resources: [] };
    const byPattern = new Map<string, Acl[]>();
    for (const acl of image.acls.values()) {
      if (!isSelected(acl, filter.value)) continue;
      const key = `${acl.resourceType} ${acl.patternType} ${acl.resourceName}`;
      const known = byPattern.get(key);
      if (known === undefined) byPattern.set(key, [acl]);
      else known.push(acl);
    }
    return {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      resources: [...byPattern.values()].map((acls) => ({
        ...patternOf(acls[0]!),
        acls: acls.map(entryOf),
      })),
    };
  },
});
