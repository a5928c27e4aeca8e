import type { Pool } from '../pool.ts';

export async function upgradeTriggers(_pool: Pool): Promise<void> {}
