import { describe, expect, it } from 'vitest';
import { parseJaas, usersOf } from './jaas.ts';

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';

describe('a login configuration', () => {
  it('has users with quoted and plain passwords', () => {
    const text = `${MODULE} required username="admin" user_alice="a \\"b\\\\; c=" \n user_bob=plain ;`;
    expect(parseJaas(text)).toMatchObject({ ok: true, value: { module: MODULE } });
    expect([...usersOf(text)]).toEqual([
      ['alice', 'a "b\\; c='],
      ['bob', 'plain'],
    ]);
  });

  it('without users is valid', () => {
    const text = 'org.apache.kafka.common.security.scram.ScramLoginModule required;';
    expect([parseJaas(text).ok, usersOf(text).size, usersOf(null).size]).toEqual([true, 0, 0]);
  });

  it.each([
    ['', /must begin with the class/],
    [`${MODULE} user_a="s3cret";`, /must begin with the class/],
    [`${MODULE} required user_a="s3cret"`, /semicolon at the end \(see after the option user_a\)/],
    [`${MODULE} required user_a="s3cret;`, /see after "required"/],
    [`${MODULE} required user_a="s3cret" user_a="s3cret";`, /option user_a twice/],
    [`${MODULE} required user_a="s3cret"; ${MODULE} required;`, /see after the option user_a/],
  ])('is refused with a reason that contains no password: %s', (text, reason) => {
    const parsed = parseJaas(text);
    expect(parsed).toMatchObject({ ok: false, reason: expect.stringMatching(reason) as string });
    expect(JSON.stringify(parsed)).not.toContain('s3cret');
  });
});
