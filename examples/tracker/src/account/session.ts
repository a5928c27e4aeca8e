/** The session is a cookie that scripts cannot read. The page remembers only whose it is, so that it can start offline. */
import { createAuthClient } from 'better-auth/client';
import { UnsentRecords, type Rooms, type Store } from 'odradek/app';
import { dismiss } from '../shell/problem.ts';

const KEY = 'tracker user';
const auth = createAuthClient();

/** The same in all tabs. */
export const signedInUser: Store<string | null> = {
  getSnapshot: () => localStorage.getItem(KEY),
  subscribe(listener) {
    addEventListener('storage', listener);
    return () => removeEventListener('storage', listener);
  },
};

// Each tab has its own drafts and its own last error.
let lastUser = signedInUser.getSnapshot();
signedInUser.subscribe(() => {
  const user = signedInUser.getSnapshot();
  if (user !== lastUser) dismiss();
  if (user === null) sessionStorage.clear();
  lastUser = user;
});

function remember(userId: string | undefined): void {
  if (userId === undefined) localStorage.removeItem(KEY);
  else localStorage.setItem(KEY, userId);
  dispatchEvent(new StorageEvent('storage'));
}

async function dataOf<Data>(
  request: Promise<{ data: Data | null; error: { code?: string; message?: string } | null }>,
): Promise<Data> {
  const answer = await request.catch(() => undefined);
  if (answer?.data) return answer.data;
  if (answer?.error?.code === 'INVALID_ORIGIN')
    throw new Error(`The server's ORIGIN is not ${location.origin}.`);
  throw new Error(answer?.error?.message ?? 'The server cannot be reached. Try again later.');
}

export interface Login {
  readonly email: string;
  readonly password: string;
}

export async function signIn(login: Login): Promise<void> {
  remember((await dataOf(auth.signIn.email(login))).user.id);
}

export async function signUp(login: Login, name: string, inviteCode: string): Promise<void> {
  const headers = { 'x-invite-code': encodeURIComponent(inviteCode) };
  remember((await dataOf(auth.signUp.email({ ...login, name }, { headers }))).user.id);
}

/** Needs the server, because otherwise the cookie would stay valid. Deletes the user's data from this browser. */
export async function signOut(rooms: Rooms, discardUnsent: number): Promise<void> {
  await dataOf(auth.signOut());
  await rooms.signOut({ discardUnsent }).catch((error: unknown) => {
    const question = 'The server has not confirmed all your changes. Sign out all the same?';
    if (!(error instanceof UnsentRecords && confirm(question))) throw error;
    return rooms.signOut({ discardUnsent: error.count });
  });
  remember(undefined);
}

/** Extends the cookie's life. Offline that has to wait for the next visit. */
export async function renewSession(): Promise<void> {
  const session = await auth.getSession().catch(() => undefined);
  if (session?.data) remember(session.data.user.id);
}
