/** Makes, verifies and restores backups of a volume's folder (docs/operating/backup.md). */
export { createBackup } from './create-backup.ts';
export type { CreatedBackup } from './create-backup.ts';
export { BackupError } from './errors.ts';
export { DATA_FOLDER } from './manifest.ts';
export { verifyBackup } from './objects.ts';
export type { Manifest } from './manifest.ts';
export { restoreBackup } from './restore-backup.ts';
export type { RestoreOptions, RestoredBackup } from './restore-backup.ts';
