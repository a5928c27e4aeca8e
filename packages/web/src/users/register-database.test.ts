import { expect, it, onTestFinished, vi } from 'vitest';
import { allRegisters, decideOn } from './register-database.ts';
import type { Decision, Register } from './register.ts';

const nextTurn = (register: Register): Decision<undefined> => [
  { ...register, turn: register.turn + 1 },
  undefined,
];

/** Stores a register. So many changes do not find it, as if another tab had deleted it after their read and stored it again. */
async function vanishingRegister(times: number): Promise<string> {
  const name = `vanishing-${crypto.randomUUID()}`;
  await decideOn(name, nextTurn);
  const { get } = IDBObjectStore.prototype;
  let left = times;
  const spy = vi.spyOn(IDBObjectStore.prototype, 'get');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: IDBObjectStore, key) {
    const isGone = key === name && this.transaction.mode === 'readwrite' && left-- > 0;
    return get.call(this, isGone ? 'no such bus' : key);
  });
  return name;
}

it('decides again if the register is deleted between the read and the change', async () => {
  const name = await vanishingRegister(4);
  await decideOn(name, nextTurn);
  expect((await allRegisters()).get(name)).toMatchObject({ turn: 2 });
});

it('gives up with an error after five attempts, and changes nothing', async () => {
  const name = await vanishingRegister(5);
  await expect(decideOn(name, nextTurn)).rejects.toThrow('it is deleted again and again');
  expect((await allRegisters()).get(name)).toMatchObject({ turn: 1 });
});
