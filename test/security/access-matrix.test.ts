/**
 * Tests which ACLs a client needs for each API. The expected rights are listed in
 * packages/broker/src/parts/security/access/table.ts. Four clients with different rights send a request to every API, in the
 * lowest and in the highest version that the broker supports.
 *
 * The responses are also compared with those of Apache Kafka, which are stored in access-matrix/.
 */
import { handlers } from '@odradek/broker';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ResourceType } from '../../packages/broker/src/security/acl.ts';
import { kafkaToCompare } from '../support/java.ts';
import { KafkaAnswers } from '../support/kafka-answers.ts';
import { acls, allowedBy, askAll, cases, comparable, users } from './access-matrix/cases.ts';
import { startKafka, startOdradek, type SecuredCluster } from './access-matrix/clusters.ts';
import type { Outcome } from './access-matrix/outcome.ts';
import { requests } from './access-matrix/requests.ts';

const isRefusal = (text: string): boolean =>
  /AUTHORIZATION_FAILED|OPERATION_NOT_ATTEMPTED/.test(text);
/**
 * The bit field of authorized operations differs between users, so the tests do not compare it between them. Only the
 * last test uses it, to compare Odradek with Apache Kafka.
 */
const isAnswer = (path: string): boolean => !path.endsWith(' operations');

/** Returns what a response reports about one resource. */
const about = (name: string, outcome: Outcome): readonly string[] =>
  Object.entries(outcome).flatMap(([path, text]) =>
    path.split('/').includes(name) ? [`${path.replace(name, '?')}: ${text}`] : [],
  );

let odradek: SecuredCluster;
beforeAll(async () => {
  odradek = await startOdradek(users, acls);
});
afterAll(() => odradek.dispose());

it('has a request for every served API', () => {
  expect(handlers.map((it) => it.name).filter((it) => !(it in requests))).toEqual([]);
});

describe.each(cases)('$name v$version', (each) => {
  let answers: Awaited<ReturnType<typeof askAll>>;
  beforeAll(async () => {
    answers = await askAll(odradek, each);
  });
  const isOpen = each.rights.length === 0;
  const isForCluster = each.rights.every(({ type }) => type === ResourceType.CLUSTER);
  const allowed = new Set(Object.values(allowedBy(each)));
  /**
   * Returns whether the user has a right for the resource that the path names. In a path such as "words/0", the number
   * is a partition.
   */
  const isAllowed = (path: string): boolean =>
    isForCluster ||
    path === '' ||
    path.split('/').every((it, at) => allowed.has(it) || (at > 0 && /^\d+$/.test(it)));

  it('never refuses a super user', () => {
    expect(Object.values(answers.superUser).filter(isRefusal)).toEqual([]);
  });

  it('treats a client without a login like a user without rights', () => {
    expect(answers.anonymous).toEqual(answers.withoutRights);
  });

  if (isOpen)
    it('gives every user the same answer', () => {
      for (const [path, text] of Object.entries(answers.withoutRights).filter(([it]) =>
        isAnswer(it),
      ))
        expect([path, answers.superUser[path]]).toEqual([path, text]);
    });

  if (!isOpen)
    it('shows nothing to a user without rights', () => {
      const { withoutRights, superUser } = answers;
      expect(withoutRights).not.toEqual(superUser);
      const shown = Object.entries(withoutRights).filter(
        ([path, text]) =>
          path !== '' &&
          !isRefusal(text) &&
          // Topic ids are no secret. A response may list a topic only to report the errors of its partitions.
          text !== 'UNKNOWN_TOPIC_ID' &&
          !(text === 'listed' && `${path}/0` in withoutRights),
      );
      expect(shown).toEqual([]);
    });

  if (!isOpen)
    it('needs exactly the rights of the table', () => {
      const { withRights, superUser } = answers;
      for (const [path, text] of Object.entries(superUser).filter(([it]) => isAnswer(it))) {
        const found = withRights[path];
        // In a transaction, either all partitions of the request are added or none.
        if (isAllowed(path) && found !== 'OPERATION_NOT_ATTEMPTED')
          expect([path, found]).toEqual([path, text]);
        else if (found !== undefined && found !== 'listed' && found !== 'UNKNOWN_TOPIC_ID')
          expect([path, isRefusal(found)]).toEqual([path, true]);
      }
    });

  it('does not reveal which topics and groups exist', () => {
    for (const outcome of [answers.withoutRights, answers.withRights]) {
      const absent = about('absent', outcome);
      const isById = absent.some((it) => it.endsWith('UNKNOWN_TOPIC_ID'));
      if (absent.length > 0 && !isById && !isForCluster && about('hidden', outcome).length > 0)
        expect(about('hidden', outcome)).toEqual(absent);
    }
  });
});

/** The APIs from this key on are Odradek's own. */
const OWN_KEYS_MIN = 20_000;

it('Apache Kafka gives the same answers', async () => {
  const kafka = await kafkaToCompare();
  const stored = new KafkaAnswers(new URL('access-matrix/', import.meta.url));
  const other = kafka && (await startKafka(kafka, users, acls));
  try {
    for (const each of cases) {
      if (each.api.request.info.key! >= OWN_KEYS_MIN) continue;
      const answers = [await askAll(odradek, each), ...(other ? [await askAll(other, each)] : [])];
      stored.expectSame(
        each.user,
        answers.map((it) => comparable(each.name, it)),
      );
    }
    stored.save();
  } finally {
    await other?.dispose();
  }
});
