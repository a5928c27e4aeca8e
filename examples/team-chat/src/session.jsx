import { LogOut } from 'lucide-react';
import { useActionState, useRef, useState } from 'react';
import { Brand } from './parts.jsx';

/** @type {(path: string, body?: string) => Promise<void>} */
async function post(path, body) {
  const response = await fetch(path, { method: 'POST', body }).catch(() => undefined);
  if (response?.ok) return;
  const isFromProxy = response?.headers.get('content-type')?.includes('html');
  throw new Error(
    response && !isFromProxy ? await response.text() : 'The server cannot be reached.',
  );
}

/** @param {number} count */
const changes = (count) => `${count} unsent ${count === 1 ? 'change' : 'changes'}`;

/** @param {{ lastUser?: string, unsent?: number, onSignedIn: (name: string) => void }} props */
export function SignIn({ lastUser, unsent = 0, onSignedIn }) {
  /** @type {(last: { name: string, error?: Error }, form: FormData) => Promise<typeof last>} */
  async function signIn(_, form) {
    const name = String(form.get('name')).trim();
    try {
      await post('/sign-in', `${name}:${form.get('password')}`);
      localStorage.user = name;
      onSignedIn(name);
      return { name };
    } catch (error) {
      return { name, error };
    }
  }
  const [{ name, error }, action, isBusy] = useActionState(signIn, { name: lastUser });
  return (
    <main className="welcome">
      <form className="panel stack" action={action}>
        <Brand />
        <h1>{lastUser ? 'Sign in again' : 'Sign in'}</h1>
        <p className="muted">
          {lastUser ? 'Your session has ended.' : 'Messages, tasks and notes, also offline.'}
          {unsent > 0 && ` Sign in as ${lastUser} to send your ${changes(unsent)}.`}
        </p>
        <label className="field">
          <span>Your name</span>
          <input
            name="name"
            autoComplete="username"
            autoCapitalize="none"
            defaultValue={name}
            required
            autoFocus
          />
        </label>
        <label className="field">
          <span>Password</span>
          <input name="password" type="password" autoComplete="current-password" />
        </label>
        {import.meta.env.DEV && (
          <small>Until you set USERS, any name signs in without a password.</small>
        )}
        {error && (
          <p className="error" role="alert">
            {error.message}
          </p>
        )}
        <button className="primary" disabled={isBusy}>
          Sign in
        </button>
      </form>
    </main>
  );
}

/** @param {{ rooms: import('odradek/app').Rooms, unsent: number }} props */
export function SignOut({ rooms, unsent }) {
  const dialog = useRef(null);
  const [failure, setFailure] = useState('');
  // These rooms may have changes that a restore of the server has lost.
  const [unverified, setUnverified] = useState(0);
  async function signOut() {
    try {
      await post('/sign-out');
      await rooms.signOut({ discardUnsent: unsent + unverified });
      localStorage.removeItem('user');
    } catch (error) {
      setFailure(error.message);
      setUnverified(error.unverified ?? 0);
      dialog.current.showModal();
    }
  }
  return (
    <>
      <button
        className="quiet"
        title="Sign out"
        onClick={() => (unsent + unverified > 0 ? dialog.current.showModal() : signOut())}
      >
        <LogOut />
        <span className="for-screen-readers">Sign out</span>
      </button>
      <dialog className="panel" aria-label="Sign out" ref={dialog} onClose={() => setFailure('')}>
        <form className="stack" method="dialog">
          <h2>Sign out?</h2>
          {unsent > 0 && <p>This deletes your {changes(unsent)}.</p>}
          {failure && (
            <p className="error" role="alert">
              {failure}
            </p>
          )}
          <button className="primary">Stay signed in</button>
          <button type="button" onClick={signOut}>
            {unsent + unverified > 0 ? 'Delete and sign out' : 'Try again'}
          </button>
        </form>
      </dialog>
    </>
  );
}
