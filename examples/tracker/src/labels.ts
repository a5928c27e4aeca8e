import type { Issue, Priority, Status } from '../shared/topics.ts';

export const STATUS_LABELS: Record<Status, string> = {
  backlog: 'Backlog',
  todo: 'To do',
  doing: 'In progress',
  done: 'Done',
};

export const PRIORITY_LABELS: Record<Priority, string> = {
  low: 'Low',
  normal: 'Normal',
  high: 'High',
  urgent: 'Urgent',
};

export const numberOf = ({ number }: Issue): string => (number === null ? 'New' : `#${number}`);
