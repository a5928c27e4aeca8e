import { openRooms } from 'odradek/app';
import { useBus, useStore } from 'odradek/react';
import { useEffect, useMemo, type ReactNode } from 'react';
import { BOARD } from '../shared/topics.ts';
import { renewSession, signedInUser } from './account/session.ts';
import { SignIn } from './account/sign-in.tsx';
import { messageOf } from './shell/problem.ts';
import { Shell } from './shell/shell.tsx';
import { TeamContext } from './team.ts';

export function App(): ReactNode {
  const userId = useStore(signedInUser);
  if (userId) return <SignedIn key={userId} userId={userId} />;
  return (
    <main className="welcome">
      <SignIn />
    </main>
  );
}

function SignedIn({ userId }: { userId: string }): ReactNode {
  const { bus: rooms, error } = useBus(
    () => openRooms({ name: 'tracker', user: userId }),
    [userId],
  );
  const team = useMemo(() => rooms && { rooms, board: rooms.room(BOARD), userId }, [rooms, userId]);
  useEffect(() => void renewSession(), []);
  if (error)
    return <main className="welcome error">The tracker cannot start: {messageOf(error)}</main>;
  return (
    team && (
      <TeamContext value={team}>
        <Shell />
      </TeamContext>
    )
  );
}
