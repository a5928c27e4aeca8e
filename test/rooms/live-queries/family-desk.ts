/** A desk whose notes are children of tickets. A note's price is the key of its ticket, and a rule hides a third of them. */
import { childOf, type User, type ViewRule } from '@odradek/rooms/strict';
import { Desk, tickets, type Question, type Row, type TableName } from './desk.ts';

const passesRule = (note: Row, ticket: Row): boolean => note.n % 3 !== ticket.n % 3;

export class FamilyDesk extends Desk {
  protected override furtherViews(): { notes: ViewRule<User, unknown, Row> } {
    return {
      notes: childOf(tickets, 'price', (_, { value, parent }) => passesRule(value, parent.value)),
    };
  }

  /** The ticket k7 gets the key 7. */
  override write(of: TableName, key: string, value: Row | null): Promise<void> {
    return super.write(of, of === 'tickets' ? key.replace(/^k/, '') : key, value);
  }

  override answer(
    question: Question,
    user: string,
    offset = Infinity,
    isBoss = this.bosses.has(user),
  ): Record<string, unknown> {
    if (question.of === 'tickets') return super.answer(question, user, offset, isBoss);
    const parents = super.answer({ of: 'tickets' }, user, offset, isBoss);
    const shown = new Desk();
    for (const written of this.history) {
      const parent = parents[written.value?.price ?? ''] as Row | undefined;
      const isShown = parent !== undefined && passesRule(written.value!, parent);
      shown.history.push(isShown ? written : { ...written, value: null });
    }
    return shown.answer(question, user, offset, isBoss);
  }
}
