import { uploads } from 'odradek/files';
import { usePresence, useStore } from 'odradek/react';
import type { ReactNode } from 'react';
import { useTeam } from '../team.ts';
import { WhoIsHere } from './avatar.tsx';

const CONNECTIONS = {
  connecting: 'Connecting',
  online: 'Online',
  offline: 'Offline',
  closed: 'Closed',
};

export function Toolbar({ title, children }: { title: string; children?: ReactNode }): ReactNode {
  const members = usePresence(useTeam().board);
  return (
    <header className="toolbar">
      <h1>{title}</h1>
      <Connection />
      <WhoIsHere members={members} />
      {children}
    </header>
  );
}

export function Connection(): ReactNode {
  const { rooms } = useTeam();
  const images = useStore(uploads(rooms)) ?? [];
  const { connection = 'connecting', pending = 0, unauthenticated } = useStore(rooms) ?? {};
  const unsent = pending + images.filter(({ state }) => state === 'uploading').length;
  return (
    <p className="status grow" data-connection={connection}>
      <output>{unauthenticated ? 'Signed out' : CONNECTIONS[connection]}</output>
      {unsent > 0 && <span className="unsent">{unsent} unsent</span>}
    </p>
  );
}
