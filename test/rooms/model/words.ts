/** Which texts a search finds, by the rules of docs/guides/search.md. It imports nothing, and leaves the letters to the engine. */

const UNSPACED = /\p{Script=Han}/u;

function wordsOf(text: string): string[] {
  const plain = text.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase().replaceAll('ß', 'ss');
  return plain.match(/\p{Script=Han}+|[a-z0-9]+/gu) ?? [];
}

/** Whether one of the words is the wanted one, or with `isPrefix` begins with it. */
export function hasWord(texts: readonly string[], wanted: string, isPrefix: boolean): boolean {
  return texts.flatMap(wordsOf).some((word) => {
    if (UNSPACED.test(wanted)) return word.includes(wanted);
    return isPrefix ? word.startsWith(wanted) : word === wanted;
  });
}

export const isFound = (texts: readonly string[], search: string): boolean =>
  wordsOf(search).every((word, at, { length }) => hasWord(texts, word, at === length - 1));

/** The model writes the first field of an index over words as `words(title,body)`. Undefined for any other field. */
export const searchedBy = (field: string | undefined): string[] | undefined =>
  field?.match(/^words\((.*)\)$/)?.[1]!.split(',');
