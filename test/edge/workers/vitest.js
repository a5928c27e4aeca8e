// The part of Vitest that a contract needs to run inside workerd. The worker runs `tests` itself.
export const tests = new Map();

export const describe = (_, declare) => declare();
export const it = (name, run) => void tests.set(name, run);
it.each = (cases) => (name, run) =>
  cases.forEach((each) => it(name.replace('%i', each), () => run(each)));

export function expect(found) {
  const toEqual = (expected) => {
    const [a, b] = [found, expected].map((value) => JSON.stringify(value));
    if (a !== b) throw new Error(`${a} is not ${b}`);
  };
  const toThrow = async (text) =>
    expect(await found.then(String, ({ message }) => ({ message }))).toEqual({ message: text });
  return { toEqual, toBe: toEqual, rejects: { toThrow } };
}

// Other contracts import these.
export const [beforeEach, afterEach] = [];
