import type { ReactNode } from 'react';

const format = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'short' });

export const Time = ({ ms }: { ms: number }): ReactNode => (
  <time dateTime={new Date(ms).toISOString()}>{format.format(ms)}</time>
);
