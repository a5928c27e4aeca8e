import type { Rooms } from 'odradek/app';
import { useStore } from 'odradek/react';

/** A token travels in a header, which cannot hold every character. */
export const credentials = async (): Promise<string> =>
  encodeURIComponent(localStorage.getItem('password') ?? 'only for development');

export function Status({ rooms }: { rooms: Rooms }) {
  const status = useStore(rooms);
  function signIn(form: FormData): void {
    localStorage.setItem('password', String(form.get('password')));
    rooms.resume();
  }
  return (
    <footer>
      <output>{status?.stalled ?? status?.connection}</output>
      {status?.unauthenticated && (
        <form action={signIn}>
          <p role="alert">
            {localStorage.getItem('password') && 'The server has refused the password. '}
            Please sign in. Unsent changes are kept.
          </p>
          <label>
            Password <input name="password" type="password" required />
          </label>
          <button>Sign in</button>
        </form>
      )}
      {status?.outdated && <p role="alert">There is a newer version. Please reload the page.</p>}
      {status?.problems.map((problem) => (
        <p key={problem} role="alert">
          {problem}
        </p>
      ))}
    </footer>
  );
}
