import { LogOut } from 'lucide-react';
import { uploads } from 'odradek/files';
import { useStore } from 'odradek/react';
import type { ReactNode } from 'react';
import { Avatar } from '../shell/avatar.tsx';
import { useName, useTeam } from '../team.ts';
import { signOut } from './session.ts';

export function Account(): ReactNode {
  const { rooms, userId } = useTeam();
  const name = useName(userId);
  const images = useStore(uploads(rooms)) ?? [];

  async function leave(): Promise<void> {
    const { pending, refused } = rooms.getSnapshot();
    const unsent = pending + refused + images.length;
    if (unsent === 0 || confirm(`Sign out, and delete your unsaved changes (${unsent})?`))
      await signOut(rooms, unsent);
  }

  return (
    <div className="account row">
      <Avatar userId={userId} />
      <span className="grow clipped">{name}</span>
      <button className="quiet" aria-label="Sign out" title="Sign out" onClick={leave}>
        <LogOut />
      </button>
    </div>
  );
}
