import type { Rooms } from 'odradek/app';
import { useStore } from 'odradek/react';

/** Exchanges the password for a ticket. The server refuses 'none', and then the page asks for a sign-in. */
export async function credentials(): Promise<string> {
  const body = localStorage.getItem('password') ?? (import.meta.env.DEV && 'only for development');
  if (!body) return 'none';
  const response = await fetch('/sign-in', { method: 'POST', body });
  if (response.status === 401) return 'none';
  if (response.ok) return response.text();
  throw new Error(
    response.status === 429 ? await response.text() : 'The server cannot be reached.',
  );
}

export function Status({ rooms }: { rooms: Rooms }) {
  const status = useStore(rooms);
  function signIn(form: FormData): void {
    localStorage.setItem('password', String(form.get('password')));
    rooms.resume();
  }
  return (
    <footer>
      <output>{status?.stalled ?? status?.connection}</output>
      {status?.connection !== 'online' && !status?.unauthenticated && <p>{status?.lastError}</p>}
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
