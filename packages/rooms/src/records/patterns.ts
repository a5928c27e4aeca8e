/** The parameters of a room, if it matches the parts of a pattern such as 'team/:id'. */
export function match(
  parts: readonly string[],
  room: string,
): Readonly<Record<string, string>> | undefined {
  const params: Record<string, string> = {};
  let start = 0;
  for (const part of parts) {
    if (start > room.length) return undefined;
    const slash = room.indexOf('/', start);
    const end = slash < 0 ? room.length : slash;
    if (part.startsWith(':') && end > start) params[part.slice(1)] = room.slice(start, end);
    else if (part.length !== end - start || !room.startsWith(part, start)) return undefined;
    start = end + 1;
  }
  return start > room.length ? params : undefined;
}
