import type { Pool } from '../pool.ts';
import { whileChanging } from './install.ts';

export const uninstallSql = (): string => 'drop schema odradek cascade;';

export async function uninstall(pool: Pool): Promise<void> {
  await whileChanging(pool, (sql) => sql.query(uninstallSql()));
}
