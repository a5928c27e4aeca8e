/** The journal for simulated disks. A folder gets its journal from the option `journal` of `openNodeVolume`. */
export type { JournalLimits, JournalOptions } from './journal.ts';
export { MEMORY_JOURNAL, MemoryJournal } from './memory-journal.ts';
