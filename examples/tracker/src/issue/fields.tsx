import type { ReactNode } from 'react';
import type { Issue } from '../../shared/topics.ts';
import { rankAt } from '../board/columns.ts';
import { PRIORITY_LABELS, STATUS_LABELS } from '../labels.ts';
import { useAssignees, useChange, useTeam } from '../team.ts';
import { Labels } from './labels.tsx';

export function Fields({ id, issue }: { id: string; issue: Issue }): ReactNode {
  const change = useChange(id);
  const { board } = useTeam();
  const names = useAssignees();
  return (
    <fieldset disabled={issue.isArchived}>
      <Choice
        label="Status"
        options={STATUS_LABELS}
        value={issue.status}
        onChoose={(status) => change({ type: 'move', status, rank: rankAt(board, status, 0) })}
      />
      <Choice
        label="Priority"
        options={PRIORITY_LABELS}
        value={issue.priority}
        onChoose={(priority) => change({ type: 'prioritize', priority })}
      />
      <Choice<string>
        label="Assignee"
        options={{ '': 'Nobody', ...Object.fromEntries(names) }}
        value={issue.assignment?.to ?? ''}
        onChoose={(to) => change({ type: 'assign', to: to || null })}
      />
      <Labels id={id} labels={issue.labels} />
    </fieldset>
  );
}

interface ChoiceProps<Value extends string> {
  readonly label: string;
  readonly options: Record<Value, string>;
  readonly value: Value;
  readonly onChoose: (value: Value) => unknown;
}

function Choice<Value extends string>({
  label,
  options,
  value,
  onChoose,
}: ChoiceProps<Value>): ReactNode {
  return (
    <label className="field">
      <span>{label}</span>
      <select value={value} onChange={({ target }) => onChoose(target.value as Value)}>
        {Object.entries<string>(options).map(([option, text]) => (
          <option key={option} value={option}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}
