/** Tests that a row with dates can be written back as it was read. */
import { topic } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { expect, it } from 'vitest';
import { z } from 'zod';

const toDate = (input: string | number): Date => new Date(input);
const codecOf = (value: z.ZodType) => topic('rows', { value }).value;

it.each<[string, z.ZodType, unknown]>([
  ['is coerced', z.coerce.date(), '2025-01-02T03:04:05.000Z'],
  [
    'is checked asynchronously',
    z.coerce.date().refine(async () => true),
    '2025-01-02T03:04:05.000Z',
  ],
  [
    'has a codec',
    z.codec(z.iso.datetime(), z.date(), { decode: toDate, encode: (it) => it.toISOString() }),
    '2025-01-02T03:04:05.000Z',
  ],
  ['is made of a day', z.iso.date().transform(toDate), '2025-01-02'],
  ['is made of milliseconds', z.number().transform(toDate), 1_735_786_800_000],
])('stores the input of a date that %s', async (_, date, at) => {
  const codec = codecOf(z.object({ title: z.string().trim(), times: z.array(date) }));
  const read = await codec.decode(utf8Encode(JSON.stringify({ title: 'A', times: [at] })));
  const bytes = await codec.encode({ ...(read as object), title: 'B ' });
  expect(JSON.parse(utf8Decode(bytes)).times).toEqual([at]);
  expect(await codec.decode(bytes)).toEqual({ ...(read as object), title: 'B' });
});

it('stores a default that is a date, so that all readers get the same', async () => {
  let now = 0;
  const codec = codecOf(z.object({ at: z.coerce.date().default(() => toDate(now++)) }));
  expect(utf8Decode(await codec.encode({}))).toBe('{"at":"1970-01-01T00:00:00.000Z"}');
});

it.each<[string, z.ZodRawShape, string]>([
  ['no reader could read it', { at: z.date() }, 'at is a Date'],
  ['it would come back as text', { at: z.unknown() }, 'at is a Date'],
  ['it would lose its time of day', { at: z.iso.date().transform(toDate) }, 'received Date'],
  [
    'another field might be converted twice',
    { at: z.string().transform(toDate), price: z.number().transform((cents) => cents / 100) },
    'received Date',
  ],
])('refuses a date if %s', async (_, fields, message) => {
  const codec = codecOf(z.object({ price: z.number(), ...fields }));
  await expect(codec.encode({ at: toDate(5), price: 12 })).rejects.toThrow(message);
});
