/** Whether an SQL expression is one call of `jsonb_build_object` or `json_build_object`. It says no if it is in doubt. */
export function isNeverNull(expression: string): boolean {
  if (expression.includes('\\')) return false;
  const code = expression.replaceAll(/'[^']*'|"[^"]*"/g, '?');
  // Comments and dollar quotes could hide parentheses, and a variadic argument that is null gives null.
  if (/--|\/\*|\$|\bvariadic\b/i.test(code)) return false;
  const inner = /^\s*jsonb?_build_object\s*\((.*)\)\s*$/is.exec(code)?.[1];
  if (inner === undefined) return false;
  let depth = 0;
  for (const character of inner) {
    if (character === '(') depth++;
    if (character === ')' && --depth < 0) return false;
  }
  return true;
}
