import { expect } from 'vitest';

/** `login` is a right one, and `header` tells the server the client's address. */
export async function expectLimitedAttempts(
  url: string,
  login: string,
  header: string,
): Promise<void> {
  const attempt = async (body: string, address: string): Promise<number> =>
    (await fetch(url, { method: 'POST', body, headers: { [header]: address } })).status;
  const statuses = await Promise.all(
    Array.from({ length: 15 }, (_, at) => attempt(`${login}${at}`, '192.0.2.1')),
  );
  expect(statuses.toSorted((a, b) => a - b)).toEqual([
    ...Array(10).fill(401),
    ...Array(5).fill(429),
  ]);
  expect([await attempt(login, '192.0.2.1'), await attempt(login, '192.0.2.2')]).toEqual([
    429, 200,
  ]);
}
