/** The entries of a table after its first write, or after its second. Some values need several parts. */
export const entriesOf = (turn: number): [string, Buffer][] =>
  Array.from({ length: 3000 }, (_, at) => [
    `key-é${10_000 + at}`,
    Buffer.alloc(at === 1500 ? 300_000 : at % 100 === 0 ? 5000 : at % 90, `${turn} ${at % 7} `),
  ]);
