import { Kanban } from 'lucide-react';
import type { ReactNode } from 'react';

export const Brand = (): ReactNode => (
  <p className="brand">
    <Kanban /> Tracker
  </p>
);
