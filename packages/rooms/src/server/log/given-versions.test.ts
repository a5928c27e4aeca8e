import { expect, it } from 'vitest';
import { givenRoomOf, originOf, placesOf } from './given-versions.ts';
import { LogRecord, textHeader } from './log-record.ts';

it('finds and reads an entry in the first format', () => {
  const origin = '{"key":"42","topicId":"t","offset":3,"timestampMs":5,"isFirst":true}';
  const entry = new LogRecord({
    ...{ offset: 9, timestampMs: 6, key: null, value: null },
    headers: [textHeader('odradek.given', origin)],
  });
  expect(givenRoomOf('issues/0123456789abcdef', 'project/7')).toBe(
    '\u0000given/issues/0123456789abcdef/project/7',
  );
  expect(placesOf('42').at(-1)).toBe('73475cb40a568e8da8a045ced110137e/7');
  expect(originOf(entry)).toEqual({
    key: '42',
    topicId: 't',
    offset: 3,
    timestampMs: 5,
    isFirst: true,
  });
});
