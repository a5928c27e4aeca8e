/**
 * Reduces a response to one result for each resource that it contains, for access-matrix.test.ts. For example,
 * "words/0" -> "NONE" means that there was no error for partition 0 of the topic "words". The tests compare these
 * results between users, and between Odradek and Apache Kafka. Offsets, addresses and other contents are left out.
 */
import { ErrorCode } from '@odradek/protocol';
import type { World } from './requests.ts';

export type Outcome = Readonly<Record<string, string>>;

/** An item of a response is named by the first of these fields that it has. */
const NAMES = [
  'name',
  'topic',
  'topicName',
  'topicId',
  'groupId',
  'key',
  'transactionalId',
  'resourceName',
  'user',
  'partitionIndex',
  'partitionId',
  'partition',
  'index',
];
/** Lists whose items do not depend on rights. */
const IGNORED: ReadonlySet<string> = new Set([
  'apiKeys',
  'brokers',
  'configs',
  'supportedFeatures',
  'finalizedFeatures',
  'nodes',
  'recordErrors',
  'currentVoters',
  'observers',
  'actors',
  'mechanisms',
]);
const OPERATIONS = /AuthorizedOperations$|^authorizedOperations$/;
const NOT_ASKED = -2147483648;

const codeNames = new Map(Object.entries(ErrorCode).map(([name, code]) => [code as number, name]));

type Fields = Readonly<Record<string, unknown>>;

export const outcomeOf = (answer: unknown, world: World): Outcome => {
  const found: Record<string, string> = {};
  const note = (path: string, text: string): void => {
    found[path] = path in found ? `${found[path]}, ${text}` : text;
  };
  const visit = (item: Fields, path: string): void => {
    for (const [field, value] of Object.entries(item)) {
      if (field === 'errorCode' || field === 'partitionErrorCode')
        note(path, codeNames.get(value as number) ?? String(value));
      else if (OPERATIONS.test(field) && value !== NOT_ASKED)
        note(`${path} operations`, (value as number).toString(2));
      else if (Array.isArray(value) && !IGNORED.has(field))
        for (const it of value as readonly unknown[])
          if (typeof it === 'object' && it !== null) visitItem(it as Fields, path);
    }
  };
  const visitItem = (item: Fields, path: string): void => {
    const name = NAMES.map((it) => item[it]).find(
      (it) => it !== undefined && it !== '' && it !== null,
    );
    const own = name === undefined ? path : `${path}${path && '/'}${nameOf(name, world)}`;
    if (item['errorCode'] === undefined && item['partitionErrorCode'] === undefined)
      note(own, 'listed');
    visit(item, own);
  };
  visit(answer as Fields, '');
  return found;
};

const nameOf = (name: unknown, { words, hidden }: World): string =>
  name === words ? 'words' : name === hidden ? 'hidden' : String(name).replace(/^a{32}$/, 'absent');
