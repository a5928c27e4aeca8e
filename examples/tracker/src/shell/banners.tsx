/** Tells what keeps the user's work from being saved, and what they can do about it. */
import type { RefusedWrite } from 'odradek/app';
import { useRefused, useRoomStatus, useStore } from 'odradek/react';
import { useState, type ReactNode } from 'react';
import { DESCRIPTIONS } from '../../shared/topics.ts';
import { SignIn } from '../account/sign-in.tsx';
import { useIssue, useTeam } from '../team.ts';
import { Dialog } from './dialog.tsx';
import { dismiss, problem } from './problem.ts';
import { linkTo } from './route.ts';

const REFUSALS_SHOWN = 3;

export function Banners(): ReactNode {
  const { rooms, board } = useTeam();
  const { unauthenticated, outdated, stalled, closed, problems = [] } = useStore(rooms) ?? {};
  const { reason } = useRoomStatus(board);
  const refused = useRefused(rooms);
  const error = useStore(problem);
  const reload = <button onClick={() => location.reload()}>Reload</button>;
  return (
    <div className="banners">
      {unauthenticated && <SignedOut />}
      {outdated && (
        <Banner text="There is a new version. A reload keeps your unsent changes.">{reload}</Banner>
      )}
      {stalled && <Banner text={stalled}>{reload}</Banner>}
      {reason && <Banner text={reason} />}
      {problems.map((text) => (
        <Banner key={text} text={text}>
          {closed && reload}
        </Banner>
      ))}
      {error && (
        <Banner text={error} isError>
          <button onClick={dismiss}>Dismiss</button>
        </Banner>
      )}
      {refused.slice(0, REFUSALS_SHOWN).map((write) => (
        <Refused key={write.id} write={write} />
      ))}
    </div>
  );
}

export function Banner({
  text,
  isError,
  children,
}: {
  text: string;
  isError?: boolean;
  children?: ReactNode;
}): ReactNode {
  return (
    <div className={isError ? 'banner danger' : 'banner'} role="alert">
      <p>{text}</p>
      <div className="row">{children}</div>
    </div>
  );
}

function SignedOut(): ReactNode {
  const { rooms } = useTeam();
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      <Banner text="You are signed out. Your changes stay on this device until you sign in.">
        <button onClick={() => setAsking(true)}>Sign in again</button>
      </Banner>
      {isAsking && (
        <Dialog className="sign-in" aria-label="Sign in" onDismiss={() => setAsking(false)}>
          <SignIn onDone={() => rooms.resume()} />
        </Dialog>
      )}
    </>
  );
}

/** What the arguments of the mutations and a comment have to show. */
interface Words {
  readonly id?: string;
  readonly title?: string;
  readonly text?: string;
  readonly change?: Words;
}

function Refused({ write }: { write: RefusedWrite }): ReactNode {
  const { id = write.room.split('/').at(-1)!, title, text, change } = (write.value ?? {}) as Words;
  const issue = useIssue(id);
  const subject = issue ? `Your change to “${issue.title}”` : 'Your change';
  const typed = title ?? text ?? change?.title;
  return (
    <Banner
      isError
      text={`${subject} was refused: ${write.reason}.${typed ? ` You wrote: ${typed}` : ''}`}
    >
      {write.topic === DESCRIPTIONS ? (
        // Later changes of a document depend on this one, so its editor resends or discards them together.
        <a href={linkTo('board', id)}>Open the description</a>
      ) : (
        <>
          <button onClick={() => write.resend()}>Try again</button>
          <button onClick={() => write.discard()}>Discard</button>
        </>
      )}
    </Banner>
  );
}
