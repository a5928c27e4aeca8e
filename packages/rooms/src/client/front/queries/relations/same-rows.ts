/** Keeps the objects of an earlier result wherever nothing in them has changed, so a list renders only the rows that differ. */
interface Row {
  readonly key: string | null;
  readonly related?: Readonly<Record<string, unknown>>;
}

export function withSameRows<R extends Row>(now: readonly R[], before: readonly R[]): readonly R[] {
  const byKey = new Map(before.map((row) => [row.key, row]));
  const rows = now.map((row) => sameRow(row, byKey.get(row.key)));
  const isSame = rows.length === before.length && rows.every((row, at) => row === before[at]);
  return isSame ? before : rows;
}

function sameRow<R extends Row>(now: R, before: R | undefined): R {
  if (!now.related || !before?.related) return now;
  const related = Object.entries(now.related).map(([name, it]) => {
    const earlier = before.related![name];
    if (Array.isArray(it)) return [name, withSameRows(it, earlier as Row[])] as const;
    return [name, it instanceof Object ? sameRow(it as Row, earlier as Row) : it] as const;
  });
  const isSame =
    related.every(([name, it]) => it === before.related![name]) &&
    (Object.keys(now) as (keyof R)[]).every((it) => it === 'related' || now[it] === before[it]);
  return isSame ? before : { ...now, related: Object.fromEntries(related) };
}
