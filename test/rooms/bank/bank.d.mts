import type { Topic } from '@odradek/client';
import type * as rooms from '@odradek/rooms';

export function bankOf(library: typeof rooms): {
  app: rooms.App;
  accounts: Topic<string, { sum: number }, string, { sum: number }>;
  transfer: rooms.Mutation<{ number: number; from: string; to: string; amount: number }>;
};
