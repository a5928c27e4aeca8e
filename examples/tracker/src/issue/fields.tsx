import { useRows } from 'odradek/react';
import type { ReactNode } from 'react';
import { people, type Issue } from '../../shared/topics.ts';
import { rankAt } from '../board/columns.ts';
import { PRIORITY_LABELS, STATUS_LABELS } from '../labels.ts';
import { useChange, useTeam } from '../team.ts';

export function Fields({ id, issue }: { id: string; issue: Issue }): ReactNode {
  const change = useChange(id);
  const { board } = useTeam();
  const { rows } = useRows(board, people);
  const names = [...rows]
    .filter(([, { value }]) => !value.isGuest)
    .map(([userId, { value }]) => [userId, value.name] as const)
    .sort(([, one], [, other]) => one.localeCompare(other));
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
