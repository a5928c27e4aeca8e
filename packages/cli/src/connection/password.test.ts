import { describe, expect, it } from 'vitest';
import { readLoginPassword, readNewPassword } from './password.ts';
import { createFakeWorld } from '../testing/fake-world.ts';

const read = async (stdin: readonly string[], isTerminal = true) => {
  const world = createFakeWorld({ stdin, terminals: isTerminal ? ['stdin', 'stderr'] : [] });
  const password = await readNewPassword(world, 'alice').catch((error: Error) => error.message);
  return { password, echoes: world.echoes, shown: world.err() };
};

describe('a new password', () => {
  it('is typed twice without being shown', async () => {
    const { password, echoes, shown } = await read(['sec', 'ret\r', 'sx\u007fecret\r']);
    expect([password, echoes]).toEqual(['secret', [false, true]]);
    expect(shown).toBe('password for alice: \nthe same again: \n');
  });

  it.each([
    [['one\r', 'two\r'], 'the two passwords differ: nothing was changed'],
    [['\r'], 'the password is empty: nothing was changed'],
    [['on\u0003'], 'interrupted'],
    [['x'.repeat(1025)], 'the password has more than 1024 characters'],
  ])('is refused after the keys %j', async (keys, message) => {
    const { password, echoes } = await read(keys);
    expect([password, echoes]).toEqual([message, [false, true]]);
  });

  it('is the first line of a file', async () => {
    expect((await read(['sec', 'ret \b\r\nmore\n'], false)).password).toBe('secret \b');
    expect((await read(['secret'], false)).password).toBe('secret');
    expect((await read([''], false)).password).toMatch('is empty');
  });
});

describe('the password of a login', () => {
  const collect = async (world: ReturnType<typeof createFakeWorld>): Promise<string> => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of world.stdin) chunks.push(chunk);
    return Buffer.concat(chunks).toString('latin1');
  };

  it('is typed once, and leaves stdin to the command', async () => {
    const world = createFakeWorld({ stdin: ['secret\r', 'rest'], terminals: ['stdin', 'stderr'] });
    expect(await readLoginPassword(world, 'alice', false)).toBe('secret');
    expect([world.err(), world.echoes]).toEqual(['password for alice: \n', [false, true]]);
    expect(await collect(world)).toBe('rest');
  });

  it('is the first line of stdin, before the bytes of the command', async () => {
    const world = createFakeWorld({ stdin: ['sec', 'ret\r\n\u0000one\n', 'two'] });
    expect(await readLoginPassword(world, 'alice', true)).toBe('secret');
    expect(await collect(world)).toBe('\u0000one\ntwo');
  });

  it('comes from ODRADEK_PASSWORD, which is required without a terminal', async () => {
    const environment = { ODRADEK_PASSWORD: 'secret' };
    expect(await readLoginPassword(createFakeWorld({ environment }), 'alice', false)).toBe(
      'secret',
    );
    await expect(readLoginPassword(createFakeWorld(), 'alice', false)).rejects.toThrow(
      'no password for alice: set ODRADEK_PASSWORD',
    );
  });
});
