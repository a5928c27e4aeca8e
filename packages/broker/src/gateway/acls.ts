/**
 * Parses the ACLs of a gateway, which forwards client requests to a Kafka cluster. The ACLs have the same format as the
 * output of `odradek acl list --json`, with one JSON object on each line. A gateway stores no metadata, so it receives
 * its ACLs as text each time it is started.
 */
import type { Random } from '@odradek/ports';
import { BrokerFailure } from '../broker-options.ts';
import { parseAcl } from '../handlers/acl-messages.ts';
import { randomUuid } from '../identity-file.ts';
import type { NodeChange } from '../metadata/image.ts';
import { encodeNode } from '../metadata/nodes.ts';
import { aclPath } from '../metadata/paths.ts';
import { Operation, PatternType, Permission, ResourceType } from '../security/acl.ts';

type Names = Readonly<Record<string, number>>;

/** Throws BrokerFailure with the number of the first invalid line. */
export function parseAcls(text: string, random: Random): readonly NodeChange[] {
  return text.split('\n').flatMap((line, at) => {
    if (line.trim() === '') return [];
    const acl = parseLine(line);
    if (typeof acl === 'string')
      throw new BrokerFailure(`line ${at + 1} of the access rules is invalid: ${acl}`);
    return [{ path: aclPath(randomUuid(random)), value: encodeNode(acl) }];
  });
}

function parseLine(line: string): object | string {
  let named: Readonly<Record<string, unknown>>;
  try {
    named = JSON.parse(line);
  } catch {
    return 'it is not JSON. Each line must have the format of `odradek acl list --json`';
  }
  const codeOf = (names: Names, field: string): number => names[String(named[field])] ?? 0;
  const parsed = parseAcl({
    resourceType: codeOf(ResourceType, 'resourceType'),
    resourcePatternType: codeOf(PatternType, 'patternType'),
    operation: codeOf(Operation, 'operation'),
    permissionType: codeOf(Permission, 'permission'),
    resourceName: String(named['resourceName'] ?? ''),
    principal: String(named['principal'] ?? ''),
    host: String(named['host'] ?? ''),
  });
  return parsed.ok ? parsed.value : (parsed.message ?? 'it has an unknown value');
}
