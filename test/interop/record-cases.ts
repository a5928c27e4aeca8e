/**
 * Defines the test cases for records.test.ts. Each case is a list of records that all Kafka clients under test must
 * write and read in the same way.
 */

export interface Sample {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  /** Names can be repeated. */
  readonly headers: readonly (readonly [name: string, value: Buffer | null])[];
  /** If it is undefined, the client sets the time of writing. */
  readonly timestampMs?: number;
}

const text = (it: string): Buffer => Buffer.from(it);
const KEY = text('key');
const VALUE = text('value');
const plain = (sample: Partial<Sample>): Sample => ({
  key: KEY,
  value: VALUE,
  headers: [],
  ...sample,
});

const incompressible = Array.from({ length: 9_000 }, (_, n) =>
  (Math.imul(n, 2_654_435_761) >>> 0).toString(36),
).join('');

const everyByte = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));

/** All records of a case must have the same headers. Otherwise kcat, one of the clients, cannot write the case. */
export const cases = {
  'key and value': [plain({})],
  'no key': [plain({ key: null })],
  'an empty key': [plain({ key: text('') })],
  tombstone: [plain({ value: null })],
  'an empty value': [plain({ value: text('') })],
  'no key and no value': [plain({ key: null, value: null })],
  headers: [
    plain({
      headers: [
        ['origin', text('here')],
        ['kind', text('test')],
      ],
    }),
  ],
  'a repeated header': [
    plain({
      headers: [
        ['via', text('first')],
        ['via', text('second')],
        ['via', text('first')],
      ],
    }),
  ],
  'an empty header': [plain({ headers: [['nothing', text('')]] })],
  'a header without a value': [plain({ headers: [['empty', null]] })],
  'Unicode text': [
    plain({ key: text('Größe'), value: text('世界 🕷'), headers: [['naïve', text('façade')]] }),
  ],
  'all byte values': [plain({ key: everyByte, value: Buffer.from(everyByte).reverse() })],
  'a long repetitive value': [plain({ value: Buffer.alloc(70_000, 'x') })],
  'a long incompressible value': [plain({ value: text(incompressible) })],
  '300 records': Array.from({ length: 300 }, (_, n) =>
    plain({ key: text(`k${n % 7}`), value: text(`value number ${n}`) }),
  ),
  'a timestamp in 2001': [plain({ timestampMs: 1_000_000_000_000 })],
  'the timestamp 0': [plain({ timestampMs: 0 })],
} satisfies Readonly<Record<string, readonly Sample[]>>;

export type CaseName = keyof typeof cases;
