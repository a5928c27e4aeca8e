import { utf8Decode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import type { StandardSchema } from './schema.ts';
import { topic } from './topic.ts';

type Fields = Record<string, unknown>;

const schemaOf = (convert: (value: Fields) => unknown): StandardSchema => ({
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(value) {
      try {
        return { value: convert(value as Fields) };
      } catch (error) {
        return { issues: [{ message: String(error) }] };
      }
    },
  },
});

async function sent(convert: (value: Fields) => unknown, input: Fields) {
  const { value } = topic('a', { value: schemaOf(convert) });
  const bytes = await value.encode(input);
  return { stored: JSON.parse(utf8Decode(bytes)) as unknown, read: await value.decode(bytes) };
}

describe('a value with a schema', () => {
  it.each<[string, (value: Fields) => unknown, Fields, unknown]>([
    ['a number', ({ price }) => ({ price: Number(price) / 100 }), { price: 1200 }, { price: 12 }],
    [
      'a type',
      (it) => ({ tags: (it['tags'] as string).split(',') }),
      { tags: 'a,b' },
      { tags: ['a', 'b'] },
    ],
    ['a date', (it) => ({ at: new Date(it['at'] as number) }), { at: 5 }, { at: new Date(5) }],
    [
      'names',
      ({ first, last }) => ({ name: [first, last].join(' ') }),
      { first: 'a', last: 'b' },
      { name: 'a b' },
    ],
  ])('is converted once if the schema converts %s', async (_, convert, input, read) => {
    expect(await sent(convert, input)).toEqual({ stored: input, read });
  });

  it('is stored trimmed, with its defaults, and without what the schema removes', async () => {
    let ids = 0;
    const convert = ({ id = ++ids, text }: Fields) => ({ id, text: String(text).trim() });
    const stored = { id: 1, text: 'tea' };
    expect(await sent(convert, { text: ' tea ', password: 'x' })).toEqual({ stored, read: stored });
  });

  it('keeps its defaults and loses removed fields also beside a conversion', async () => {
    let ids = 0;
    const convert = ({ id = ++ids, price }: Fields) => ({ id, price: Number(price) / 100 });
    expect(await sent(convert, { price: 1200, password: 'x' })).toEqual({
      stored: { id: 1, price: 1200 },
      read: { id: 1, price: 12 },
    });
  });

  it('is refused if no reader could read it', async () => {
    const convert = ({ at }: Fields) => ({ ms: (at as Date).getTime() });
    await expect(sent(convert, { at: new Date(5) })).rejects.toThrow('at is a Date');
  });
});
