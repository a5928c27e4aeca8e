import { useSelector } from '@xstate/react';
import { AlarmClock } from 'lucide-react';
import type { ReactNode } from 'react';
import { reminderIdOf, reminders } from '../../shared/reminder.ts';
import { Time } from '../shell/time.tsx';
import { useTeam } from '../team.ts';

const DELAYS_MS = {
  '1 minute': 60_000,
  '1 hour': 3_600_000,
  '1 day': 86_400_000,
  '1 week': 604_800_000,
};

export default function Reminder({ issueId }: { issueId: string }): ReactNode {
  const { rooms, userId } = useTeam();
  const reminder = reminders.get(rooms, reminderIdOf(userId, issueId));
  const dueMs = useSelector(reminder, (it) =>
    it.matches('waiting') ? it.context.dueMs : undefined,
  );
  return (
    <div className="field reminder" role="group" aria-label="Reminder">
      <span>{dueMs === undefined ? 'Remind me in' : 'Your inbox reminds you on'}</span>
      <div className="row">
        {dueMs === undefined ? (
          Object.entries(DELAYS_MS).map(([label, delayMs]) => (
            <button
              key={label}
              onClick={() => reminder.send({ type: 'set', dueMs: Date.now() + delayMs })}
            >
              {label}
            </button>
          ))
        ) : (
          <>
            <AlarmClock />
            <Time ms={dueMs} />
            <button onClick={() => reminder.send({ type: 'cancel' })}>Cancel</button>
          </>
        )}
      </div>
    </div>
  );
}
