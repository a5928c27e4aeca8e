/** Flips bits in real updates. Whatever the check lets through must leave a document that can be edited and merged. */
import { expect, it } from 'vitest';
import * as Y from 'yjs';
import { SeededRandom } from '../../packages/simulator/src/seeded-random.ts';
import { applyUpdates } from '../../packages/yjs/src/apply-updates.ts';
import { checkUpdate } from '../../packages/yjs/src/check-update.ts';
import { hasGaps } from '../../packages/yjs/src/gaps.ts';
import { campaign } from '../support/campaign.ts';

const { seeds, rounds, report } = campaign('yjs-damage', 60);
const DAMAGES_PER_ROUND = 40;

const docOf = (clientID: number): Y.Doc => Object.assign(new Y.Doc(), { clientID });
const typesOf = (doc: Y.Doc) =>
  [doc.getText('t'), doc.getMap('m'), doc.getArray('a'), doc.getXmlFragment('x')] as const;

function edit(doc: Y.Doc, random: SeededRandom): void {
  const [text, map, array, xml] = typesOf(doc);
  const list = random.pick([text, array, xml]);
  const place = ({ length }: { length: number }): number => random.below(length + 1);
  const key = `k${random.below(3)}`;
  const element = new Y.XmlElement('p');
  element.insert(0, [new Y.XmlText('hi')]);
  element.setAttribute('class', 'first');
  random.pick<() => unknown>([
    () => text.insert(place(text), 'abäc'),
    () => text.length > 0 && text.format(random.below(text.length), 1, { isBold: true }),
    () => map.set(key, random.happens(0.5) ? new Y.Text('inner') : { a: [1, 'x'] }),
    () => map.delete(key),
    () => array.insert(place(array), [1, 's', new Y.Map([['q', 1]]), new Uint8Array(2)]),
    () => xml.insert(place(xml), [element]),
    () => list.length > 0 && list.delete(random.below(list.length), 1),
  ])();
}

/** The updates of two writers, and their merged state last. */
function historyOf(random: SeededRandom): Uint8Array[] {
  const docs = [docOf(1), docOf(2)];
  const updates: Uint8Array[] = [];
  for (const doc of docs)
    doc.on('update', (update, _, __, { local }) => local && updates.push(update));
  while (updates.length < 12) {
    const [one, other] = random.shuffled(docs) as [Y.Doc, Y.Doc];
    edit(one, random);
    Y.applyUpdate(other, Y.encodeStateAsUpdate(one));
  }
  return [...updates, Y.encodeStateAsUpdate(docs[0]!)];
}

function passes(update: Uint8Array): boolean {
  try {
    return checkUpdate(update) >= 0;
  } catch {
    return false;
  }
}

it.each(seeds)('a damaged update spoils no document (seed %i)', (seed) => {
  const random = new SeededRandom(seed, 'damage');
  let passed = 0;
  for (let round = 0; round < rounds; round++) {
    const updates = historyOf(random);
    for (let count = 0; count < DAMAGES_PER_ROUND; count++) {
      const at = random.below(updates.length);
      const damaged = updates[at]!.slice();
      for (let flips = random.below(2); flips >= 0; flips--)
        damaged[random.below(damaged.length)]! ^= 1 << random.below(8);
      if (!passes(damaged)) continue;
      passed++;
      const doc = docOf(2 ** 30);
      doc.on('update', () => {});
      if (random.happens(0.5)) typesOf(doc)[0].observe(({ delta }) => delta);
      const all = updates.toSpliced(random.below(at + 2), 0, damaged);
      for (const update of all) applyUpdates(doc, [update]);
      for (let edits = 0; edits < 8; edits++) edit(doc, random);
      const merged = Y.encodeStateAsUpdate(doc);
      checkUpdate(merged);
      applyUpdates(docOf(2 ** 30 + 1), [merged]);
    }
  }
  expect(passed).toBeGreaterThan(rounds);
  report({ damaged: rounds * DAMAGES_PER_ROUND, passed });
});

it.each(seeds)('whole updates give what Yjs gives, in any order and overlap (seed %i)', (seed) => {
  const random = new SeededRandom(seed, 'order');
  for (let round = 0; round < rounds; round++) {
    const updates = historyOf(random).slice(0, -1);
    const stretches = updates.map((_, at) => Y.mergeUpdates(updates.slice(at, at + 3)));
    const [doc, plain] = [docOf(3), docOf(4)];
    for (const update of updates) Y.applyUpdate(plain, update);
    for (const update of random.shuffled(stretches)) {
      checkUpdate(update);
      applyUpdates(doc, [update]);
    }
    expect(hasGaps(doc)).toBe(false);
    expect(Y.equalSnapshots(Y.snapshot(doc), Y.snapshot(plain))).toBe(true);
    expect(typesOf(doc).map((it) => it.toJSON())).toEqual(typesOf(plain).map((it) => it.toJSON()));
  }
});
