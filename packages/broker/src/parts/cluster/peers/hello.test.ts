import { nodeId, type Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { decodeHello, encodeHello, type Hello } from './hello.ts';

const hello: Hello = { nodeId: nodeId(4), clusterId: 'c', directoryId: '4'.repeat(32) as Uuid };
const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

describe('the hello of a member', () => {
  it('has no token field if the member has no token', () => {
    expect(JSON.parse(textOf(encodeHello(hello)))).toEqual({
      nodeId: 4,
      clusterId: 'c',
      incarnation: '4'.repeat(32),
      version: 2,
    });
    expect(decodeHello(encodeHello(hello))).toEqual({ ...hello, version: 2 });
  });

  it('has the same version with a token', () => {
    expect(decodeHello(encodeHello(hello, 'a.b.c'))).toEqual({
      ...hello,
      version: 2,
      token: 'a.b.c',
    });
  });

  it('may only be long where tokens are accepted', () => {
    const long = encodeHello(hello, 'x'.repeat(8_000));
    expect(decodeHello(long)).toBeUndefined();
    expect(decodeHello(long, { mayHaveToken: true })?.token).toHaveLength(8_000);
    const tooLong = encodeHello(hello, 'x'.repeat(20_000));
    expect(decodeHello(tooLong, { mayHaveToken: true })).toBeUndefined();
  });

  it('is invalid if the token is not a string', () => {
    const bytes = new TextEncoder().encode(
      textOf(encodeHello(hello, 'a.b.c')).replace('"a.b.c"', '7'),
    );
    expect(decodeHello(bytes)).toBeUndefined();
  });
});
