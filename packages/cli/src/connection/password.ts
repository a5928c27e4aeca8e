/**
 * Reads a password from stdin. If stdin is a terminal, the user can type the password at a prompt that hides the input.
 * For a login, the password can also be in the environment variable ODRADEK_PASSWORD. No command takes a password as an
 * argument, because other users of the machine can see the arguments.
 */
import { Interrupted, UsageError } from '../host/world.ts';
import type { World } from '../host/world.ts';

const PASSWORD_LENGTH_MAX = 1024;
const SIGINT_EXIT_CODE = 130;
const CTRL_C = '\u0003';
const CTRL_D = '\u0004';
const ERASE = ['\b', '\u007f'];

/** Reads the password with which the command logs in. Stdin stays open for the command itself. */
export async function readLoginPassword(
  world: World,
  user: string,
  isInStdin: boolean,
): Promise<string> {
  const { stdin, stderr, environment } = world;
  if (isInStdin) return readLine(world);
  if (environment['ODRADEK_PASSWORD']) return environment['ODRADEK_PASSWORD'];
  if (!stdin.isTerminal)
    throw new UsageError(
      `no password for ${user}: set ODRADEK_PASSWORD, or use --password-stdin, which takes the first line of stdin`,
    );
  world.setEcho(false);
  try {
    await stderr.write(`password for ${user}: `);
    const input = stdin[Symbol.asyncIterator]();
    const keys = charactersOf({ [Symbol.asyncIterator]: () => ({ next: () => input.next() }) });
    const password = await lineOf(keys, editLine);
    await stderr.write('\n');
    return password;
  } finally {
    world.setEcho(true);
  }
}

const LINE_FEED = 10;

/** Reads one line of bytes, because binary records may follow it. */
async function readLine({ stdin }: World): Promise<string> {
  const input = stdin[Symbol.asyncIterator]();
  const chunks: Uint8Array[] = [];
  for (let length = 0; ;) {
    const { value, done } = await input.next();
    if (done) break;
    const end = value.indexOf(LINE_FEED);
    chunks.push(end < 0 ? value : value.subarray(0, end));
    length += chunks.at(-1)!.length;
    if (length > PASSWORD_LENGTH_MAX * 4)
      throw new UsageError(`the password has more than ${PASSWORD_LENGTH_MAX} characters`);
    if (end < 0) continue;
    stdin.unread(value.subarray(end + 1));
    break;
  }
  return Buffer.concat(chunks).toString().replace(/\r$/, '');
}

/** Reads a new password, which a user at a terminal types twice. */
export async function readNewPassword(world: World, user: string): Promise<string> {
  const { stdin, stderr } = world;
  const signs = charactersOf(stdin);
  if (!stdin.isTerminal) return checked((await lineOf(signs, isLineFeed)).replace(/\r$/, ''));
  world.setEcho(false);
  try {
    await stderr.write(`password for ${user}: `);
    const password = checked(await lineOf(signs, editLine));
    await stderr.write('\nthe same again: ');
    const again = await lineOf(signs, editLine);
    await stderr.write('\n');
    if (again !== password) throw new UsageError('the two passwords differ: nothing was changed');
    return password;
  } finally {
    world.setEcho(true);
    // Node otherwise keeps reading the terminal, and the command does not end.
    await signs.return();
  }
}

function checked(password: string): string {
  if (password === '') throw new UsageError('the password is empty: nothing was changed');
  return password;
}

const isLineFeed = (sign: string): boolean => sign === '\n';

/** Handles keys that edit the line, and Ctrl-C. Returns whether the key ends the line. */
function editLine(sign: string, line: string[]): boolean {
  if (sign === CTRL_C) throw new Interrupted(SIGINT_EXIT_CODE);
  if (ERASE.includes(sign)) line.splice(-2);
  return ['\n', '\r', CTRL_D].includes(sign);
}

async function lineOf(
  signs: AsyncGenerator<string, void, undefined>,
  hasEnded: (sign: string, line: string[]) => boolean,
): Promise<string> {
  const line: string[] = [];
  for (;;) {
    const { value, done } = await signs.next();
    if (done) return line.join('');
    line.push(value);
    if (hasEnded(value, line)) return line.slice(0, -1).join('');
    if (line.length > PASSWORD_LENGTH_MAX)
      throw new UsageError(`the password has more than ${PASSWORD_LENGTH_MAX} characters`);
  }
}

async function* charactersOf(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder();
  for await (const chunk of chunks) yield* decoder.decode(chunk, { stream: true });
}
