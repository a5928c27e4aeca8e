/** Finds out what holds for all rows of a collection, by trying its schema and its `getKey`. */
import type { Topic } from '@odradek/client';
import type { Indexes } from '@odradek/rooms';

export interface RowShape {
  /** The field that `getKey` returns. */
  readonly keyField: string | undefined;
  /** Without those over lists, which no condition of TanStack DB can use. */
  readonly indexes: Indexes;
  /** Whether the server can compare the fields of a row. */
  readonly isFilterable: boolean;
  readonly required: ReadonlySet<string>;
  /** Of the required fields of the indexes. */
  readonly neverNull: ReadonlySet<string>;
}

type Described = Topic<string, unknown> & { readonly indexes?: Indexes };

/** With a format, the fields of a row are not those that are stored and indexed. */
export async function shapeOf(
  topic: Described,
  getKey: (row: never) => unknown,
  hasFormat: boolean,
): Promise<RowShape> {
  const all = Object.entries(hasFormat ? {} : (topic.indexes ?? {}));
  const indexes = Object.fromEntries(all.filter(([, fields]) => !fields.join().includes('[]')));
  const required = await refusedFields(topic, {});
  const nulls = Object.values(indexes).flatMap((fields) => fields.map((it) => [it, null]));
  const refused = await refusedFields(topic, Object.fromEntries(nulls));
  return {
    keyField: keyFieldOf(getKey),
    indexes,
    isFilterable: !hasFormat,
    required: new Set(required),
    neverNull: new Set(refused.filter((it) => required.includes(it))),
  };
}

async function refusedFields({ value }: Described, row: object): Promise<string[]> {
  try {
    const { issues = [] } = (await value.schema?.['~standard'].validate(row)) ?? {};
    return Array.from(issues, ({ path }) => path?.[0])
      .map((step) => (typeof step === 'object' ? step.key : step))
      .filter((it) => typeof it === 'string');
  } catch {
    return [];
  }
}

function keyFieldOf(getKey: (row: never) => unknown): string | undefined {
  const [read, mark] = [[] as string[], Symbol()];
  const row = new Proxy({}, { get: (_, field) => read.push(String(field)) && mark });
  try {
    return getKey(row as never) === mark && read.length === 1 ? read[0] : undefined;
  } catch {
    return undefined;
  }
}
