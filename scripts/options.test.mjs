// Goes through the public API, and calls each function with each of its options misspelt. A new function with options
// fails here until it calls `checkOptions` and is listed in options/calls.mjs.
import { afterAll, expect, it } from 'vitest';
import { startCalls } from './options/calls.mjs';
import { EXEMPTIONS } from './options/exemptions.mjs';
import { optionParameters } from './options/parameters.mjs';
import { NODE_ENTRIES, PAGE_ENTRIES } from './package/entries.mjs';

/** `odradek/kafkajs` accepts whatever KafkaJS accepts, and that ignores unknown keys. */
const entries = [NODE_ENTRIES, PAGE_ENTRIES].flatMap(({ kafkajs: _, ...others }) =>
  Object.values(others),
);
const parameters = optionParameters([...new Set(entries)]);
const exempts = (exemption, { name, type }) =>
  exemption.name?.test(name) || exemption.type?.test(type);
const checked = parameters.filter((it) => !EXEMPTIONS.some((exemption) => exempts(exemption, it)));
const { calls, close } = await startCalls();

afterAll(close);

/** Resolves to the message of the call's error. An async generator begins its work when it is first read. */
async function errorOf(call) {
  try {
    const result = await call();
    await result?.next?.();
    return 'no error';
  } catch (error) {
    return error.message;
  }
}

it('has a call for each parameter with options, and no other', () => {
  expect(Object.keys(calls).sort()).toEqual(checked.map(({ name }) => name).sort());
});

it('needs each exemption', () => {
  const unused = EXEMPTIONS.filter((exemption) => !parameters.some((it) => exempts(exemption, it)));
  expect(unused).toEqual([]);
});

it.each(checked)('$name names the right spelling of each option', async ({ name, options }) => {
  for (const option of options) {
    const message = await errorOf(() => calls[name]({ [option.toUpperCase()]: 1 }, option));
    expect.soft(message).toContain(`Did you mean \`${option}\`?`);
  }
});
