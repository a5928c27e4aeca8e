import { useStore } from 'odradek/react';
import { useActionState } from 'react';

/** @param {{ name?: string, onSignedIn: (name: string) => void }} props */
export function SignIn({ name: suggested, onSignedIn }) {
  /** @type {(last: { name: string, error?: string }, form: FormData) => Promise<typeof last>} */
  async function signIn(_, form) {
    const name = String(form.get('name'));
    const body = `${name}:${form.get('password')}`;
    const response = await fetch('/sign-in', { method: 'POST', body }).catch(() => undefined);
    if (!response?.ok)
      return { name, error: (await response?.text()) || 'The server cannot be reached.' };
    localStorage.user = name;
    onSignedIn(name);
    return { name };
  }
  const [{ name, error }, action] = useActionState(signIn, { name: suggested });
  return (
    <section aria-label="Sign in">
      <p>Please sign in. Whatever you have not sent yet is kept.</p>
      <form action={action}>
        <label>
          Name <input name="name" autoComplete="username" defaultValue={name} required />
        </label>
        <label>
          Password <input name="password" type="password" autoComplete="current-password" />
        </label>
        <button>Sign in</button>
      </form>
      {import.meta.env.DEV && (
        <small>Until you set USERS, any name signs in without a password.</small>
      )}
      {error && <p role="alert">{error}</p>}
    </section>
  );
}

/**
 * What keeps the page from working: a lost session, a newer version, or the browser's storage.
 * @param {{ rooms: import('odradek/app').Rooms, user: string }} props
 */
export function Session({ rooms, user }) {
  const { unauthenticated, closed, outdated, problems } = useStore(rooms);
  // Without storage, as on plain http, a reload would lose the unsent events.
  /** @param {string} name */
  const goOn = (name) => (name === user && !closed ? rooms.resume() : location.assign('/'));
  return (
    <>
      {outdated && (
        <p role="alert">
          There is a newer version. <button onClick={() => location.reload()}>Reload</button>
        </p>
      )}
      {problems.map((problem) => (
        <p key={problem} role="alert">
          {problem}
        </p>
      ))}
      {(unauthenticated || closed) && <SignIn name={user} onSignedIn={goOn} />}
    </>
  );
}
