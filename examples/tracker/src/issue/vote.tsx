import { ChevronUp } from 'lucide-react';
import type { ReactNode } from 'react';
import type { Issue } from '../../shared/topics.ts';
import { useChange, useTeam } from '../team.ts';

export function Vote({ id, issue }: { id: string; issue: Issue }): ReactNode {
  const change = useChange(id);
  const hasVoted = issue.voters.includes(useTeam().userId);
  return (
    <button
      className="vote"
      aria-label={`Vote: ${issue.voters.length}`}
      aria-pressed={hasVoted}
      disabled={issue.isArchived}
      onClick={() => change({ type: 'vote', isFor: !hasVoted })}
    >
      <ChevronUp />
      {issue.voters.length}
    </button>
  );
}
