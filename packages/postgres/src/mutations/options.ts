/** The third argument of `db.mutation`. */
export interface SqlMutationOptions {
  /** By default that of the pool's connections. */
  readonly isolation?: 'read committed' | 'repeatable read' | 'serializable' | undefined;
}

export type Isolation = NonNullable<SqlMutationOptions['isolation']>;

/** The weakest first. */
export const ISOLATIONS: readonly Isolation[] = [
  'read committed',
  'repeatable read',
  'serializable',
];

export function checkIsolation(name: string, { isolation }: SqlMutationOptions): void {
  if (isolation !== undefined && !ISOLATIONS.includes(isolation))
    throw new RangeError(`the mutation ${name}: \`isolation\` is one of ${ISOLATIONS.join(', ')}`);
}
