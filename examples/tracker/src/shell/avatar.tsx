import type { Member } from 'odradek/app';
import type { CSSProperties, ReactNode } from 'react';
import { UNKNOWN_NAME, useName } from '../team.ts';

const FACES_MAX = 5;

export const hueOf = (name: string): number =>
  [...name].reduce((hue, letter) => (hue * 31 + letter.codePointAt(0)!) % 360, 0);

export function Avatar({ userId }: { userId: string | null }): ReactNode {
  return <Face name={useName(userId)} />;
}

export function Face({ name = UNKNOWN_NAME }: { name: string | undefined }): ReactNode {
  const initials = name.split(/\s+/, 2).map(([first]) => first?.toUpperCase());
  return (
    <span
      className="avatar"
      role="img"
      aria-label={name}
      title={name}
      style={{ '--hue': hueOf(name) } as CSSProperties}
    >
      {initials.join('')}
    </span>
  );
}

export function WhoIsHere({ members }: { members: readonly Member[] }): ReactNode {
  const ids = [...new Set(members.map(({ user }) => user.id))];
  return (
    <div className="avatars" role="group" aria-label="Who is here">
      {ids.slice(0, FACES_MAX).map((id) => (
        <Avatar key={id} userId={id} />
      ))}
      {ids.length > FACES_MAX && <small>&nbsp;+{ids.length - FACES_MAX}</small>}
    </div>
  );
}
