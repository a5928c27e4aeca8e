import { expect, it } from 'vitest';
import * as Y from 'yjs';
import { Entries } from './entries.ts';
import { piecesOf } from './format.ts';
import type { Fields } from './topic.ts';

function start() {
  const entries = new Entries();
  const setRow = (key: string, fields?: Fields): void =>
    entries.setRow(key, fields, { added: [], problems: [], hasRemoved: false });
  const doc = new Y.Doc();
  doc.getText().insert(0, 'text');
  const { text } = piecesOf('', Y.encodeStateAsUpdate(doc))[0]!;
  setRow('merged', { 'w.+0': text });
  return { entries, setRow, text };
}

// A provider would merge without end, because no merge makes these rows fewer.
it.each([
  ['the pieces of a broken copy', (row: number) => `w.+1:${row}:200`],
  ['damaged updates', (row: number) => `w.${row}`],
])('%s give no reason to merge', (_, nameOf) => {
  const { entries, setRow } = start();
  const before = entries.weigh();
  for (let row = 0; row < 100; row++) setRow(String(row), { [nameOf(row)]: '!' });
  expect(entries.weigh()).toEqual(before);
});

it('counts a row once, and as long as it has an update', () => {
  const { entries, setRow, text } = start();
  const { largest, rest } = entries.weigh();
  const rows: (Fields | undefined)[] = [
    { 'w.+1': text, 'w.+2': text },
    { 'w.+2': text },
    undefined,
  ];
  const rests = rows.map((fields) => {
    setRow('0', fields);
    return entries.weigh().rest - rest;
  });
  expect(rests).toEqual([2 * largest + 64, largest + 64, 0]);
});
