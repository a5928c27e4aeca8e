import { useMemo, type ReactNode } from 'react';
import type { Priority } from '../../shared/topics.ts';
import { PRIORITY_LABELS } from '../labels.ts';
import { useDraft } from '../shell/draft.ts';
import { Tag } from '../shell/tag.tsx';
import { useAssignees, useLabels } from '../team.ts';
import { NOBODY, NO_FILTER, isFiltering, type BoardFilter } from './filter.ts';

/** The filter survives a visit to the inbox and a reload of this tab. */
export function useFilter(): [BoardFilter, (change: Partial<BoardFilter>) => void] {
  const [stored, store] = useDraft('filter');
  const filter = useMemo(
    (): BoardFilter => ({ ...NO_FILTER, ...JSON.parse(stored ?? '{}') }),
    [stored],
  );
  return [filter, (change) => store(JSON.stringify({ ...filter, ...change }))];
}

interface Props {
  readonly filter: BoardFilter;
  readonly onChange: (change: Partial<BoardFilter>) => void;
}

export function FilterBar({ filter, onChange }: Props): ReactNode {
  const { labels, assignee, priority } = filter;
  const otherLabels = useLabels().filter(([label]) => !labels.includes(label));
  const assignees = useAssignees();
  return (
    <div className="filters row" role="group" aria-label="Filters">
      <Select
        name="Label"
        options={otherLabels.map(([label, count]) => [label, `${label} (${count})`])}
        value=""
        onChoose={(label) => onChange({ labels: [...labels, label] })}
      />
      <Select
        name="Assignee"
        options={[[NOBODY, 'Nobody'], ...assignees]}
        value={assignee}
        onChoose={(id) => onChange({ assignee: id })}
      />
      <Select
        name="Priority"
        options={Object.entries(PRIORITY_LABELS)}
        value={priority}
        onChoose={(it) => onChange({ priority: it as Priority | '' })}
      />
      {labels.map((label) => (
        <Tag
          key={label}
          label={label}
          onRemove={() => onChange({ labels: labels.filter((it) => it !== label) })}
        />
      ))}
      {isFiltering(filter) && (
        <button className="quiet" onClick={() => onChange(NO_FILTER)}>
          Clear
        </button>
      )}
    </div>
  );
}

interface SelectProps {
  readonly name: string;
  readonly options: readonly (readonly [value: string, text: string])[];
  readonly value: string;
  readonly onChoose: (value: string) => void;
}

function Select({ name, options, value, onChoose }: SelectProps): ReactNode {
  return (
    <select
      aria-label={name}
      data-chosen={value !== ''}
      value={value}
      onChange={({ target }) => onChoose(target.value)}
    >
      <option value="">{value ? `Any ${name.toLowerCase()}` : name}</option>
      {options.map(([option, text]) => (
        <option key={option} value={option}>
          {text}
        </option>
      ))}
    </select>
  );
}
