/** Tests that what the server works out once for a page's writes, or parses once, gives each write its own result. */
import { expect, it } from 'vitest';
import type { ZodType } from 'zod';
import { ROOM, startUserWorld, verdictOn, writeRaw } from '../testing/user-world.ts';

it('shows the rule the room of each write, with parameters that no earlier call has changed', async () => {
  const { rules, open } = await startUserWorld();
  const seen: string[] = [];
  rules.write = (_, { room, params }) => {
    const own = params as { id: string };
    seen.push(`${room} ${own.id}`);
    own.id = 'changed';
    return true;
  };
  const page = await open('ann');
  const verdicts: string[] = [];
  for (const room of ['team/1', 'team/1', 'team/2', 'other', 'team/|', 'team/1'])
    verdicts.push(await verdictOn(page, page.write(room, 'events', 1)));
  expect(verdicts).toEqual(['ok', 'ok', 'ok', 'NotAllowed', 'InvalidRecord', 'ok']);
  expect(seen).toEqual(['team/1 1', 'team/1 1', 'team/2 2', 'team/1 1']);
});

it('finds an unknown field that a schema removes from its own input', async () => {
  const validate = (value: { inner: Record<string, unknown> }): { value: unknown } => {
    delete value.inner['unknown'];
    value.inner['added'] = 1;
    return { value };
  };
  const value = { '~standard': { version: 1, vendor: 'test', validate } } as unknown as ZodType;
  const page = await (await startUserWorld({ value })).open('ann');
  expect(await writeRaw(page, '{"inner":{"known":1}}')).toBe('ok');
  expect(await writeRaw(page, '{"inner":{"unknown":1}}')).toBe('SchemaMismatch');
});

it('ends the connection of a page that repeats the sequence of an unanswered write', async () => {
  const { world, rules, open } = await startUserWorld();
  rules.write = () => new Promise(() => {});
  const page = await open('ann');
  const first = page.write(ROOM, 'events', 1);
  page.write(ROOM, 'events', 2);
  page.send({ type: 'write', sequence: first, room: ROOM, topic: 'events' }, Uint8Array.of(0));
  await world.wait(200);
  expect(page.all('bye')).toMatchObject([{ reason: 'two writes have the same sequence' }]);
});
