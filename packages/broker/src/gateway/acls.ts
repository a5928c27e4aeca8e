/**
 * Parses the ACLs of a gateway, which forwards client requests to a Kafka cluster. The ACLs have the same format as the
 * output of `odradek acl list --json`, with one JSON object on each line. A gateway stores no metadata, so it receives
 * its ACLs as text each time it is started.
 */
import type { Random } from '@odradek/ports';
import { BrokerFailure } from '../broker-options.ts';
import { randomUuid } from '../lifecycle/identity-file.ts';
import type { NodeChange } from '../metadata/image.ts';
import { encodeNode } from '../metadata/nodes.ts';
import { aclPath } from '../metadata/paths.ts';
import {
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  type Acl,
} from '../security/acl.ts';
import { parsePrincipal } from '../security/principal.ts';
import type { Fields } from '../parts/security/index.ts';

type Names = Readonly<Record<string, number>>;

const FORMAT = 'Each line must be one JSON object, as `odradek acl list --json` prints it';
/** Errors show at most this many characters of a value. */
const SHOWN_MAX = 100;

class InvalidEntry extends Error {}

/** Throws BrokerFailure with the number of the first invalid line, and the field and its value. */
export function parseAcls(text: string, random: Random): readonly NodeChange[] {
  return text.split('\n').flatMap((line, at) => {
    if (line.trim() === '') return [];
    try {
      return [
        { path: aclPath(randomUuid(random)), value: encodeNode(aclOf(entryOf(line.trim()))) },
      ];
    } catch (error) {
      if (!(error instanceof InvalidEntry)) throw error;
      throw new BrokerFailure(`line ${at + 1} of the access rules is invalid: ${error.message}`);
    }
  });
}

function entryOf(line: string): Fields {
  let entry: unknown;
  try {
    entry = JSON.parse(line);
  } catch {
    throw new InvalidEntry(`it is not JSON. ${FORMAT}`);
  }
  if (typeof entry !== 'object' || entry === null || Array.isArray(entry))
    throw new InvalidEntry(`it is not an object. ${FORMAT}`);
  return entry as Fields;
}

/** A field is never converted or left out, because a rule that denies something would then match nothing. */
function aclOf(entry: Fields): Acl {
  const invalid = (field: string, advice: string): InvalidEntry => {
    const value = entry[field];
    const found = value === undefined ? 'missing' : shown(value);
    return new InvalidEntry(`the field "${field}" is ${found}: ${advice}`);
  };
  const textOf = (field: string, advice: string, isValid = (it: string) => it !== ''): string => {
    const value = entry[field];
    if (typeof value !== 'string' || !isValid(value)) throw invalid(field, advice);
    return value;
  };
  const codeOf = <Codes extends Names>(field: string, codes: Codes): Codes[keyof Codes] => {
    const names = Object.keys(codes);
    return codes[
      textOf(field, `use one of ${names.join(', ')}`, (it) => names.includes(it)) as keyof Codes
    ];
  };
  const resourceType = codeOf('resourceType', ResourceType);
  return {
    resourceType,
    resourceName:
      resourceType === ResourceType.CLUSTER
        ? textOf(
            'resourceName',
            `the name of the cluster is "${CLUSTER_NAME}"`,
            (it) => it === CLUSTER_NAME,
          )
        : textOf('resourceName', 'write a name as a string, or "*" for all names'),
    patternType: codeOf('patternType', PatternType),
    principal: textOf(
      'principal',
      'write it as "User:name"',
      (it) => parsePrincipal(it) !== undefined,
    ),
    host: textOf('host', 'write an IP address, or "*" for all hosts'),
    operation: codeOf('operation', Operation),
    permission: codeOf('permission', Permission),
  };
}

function shown(value: unknown): string {
  if (typeof value === 'object' && value !== null)
    return Array.isArray(value) ? 'a list' : 'an object';
  const text = JSON.stringify(value);
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text;
}
