import { expect, it } from 'vitest';
import { sharedVariables } from './shared-variables.ts';

const sharedOf = (names: readonly string[]): string[] =>
  Object.keys(sharedVariables(Object.fromEntries(names.map((name) => [name, '1']))));

it('counts a variable whether or not the code of the app names it', () => {
  const names = ['READ_BY_A_DEPENDENCY', 'ROLE_EDITORS', 'tier', 'acl__editors', 'NODE_ENV'];
  expect(sharedOf(names)).toEqual(names);
});

it.each([
  ['a shell', 'PORT HOSTNAME NODE_ID PRIVATE_IP DATA_DIR ODRADEK_ALLOW _ SSH_TTY LS_COLORS'],
  [
    'Kubernetes',
    'MY_POD_NAME MAIL_SERVICE_HOST DB_SERVICE_PORT_SQL DB_PORT_5432_TCP_PROTO DB_PORT',
  ],
  ['systemd', 'INVOCATION_ID JOURNAL_STREAM SYSTEMD_EXEC_PID MEMORY_PRESSURE_WATCH'],
  ['PM2', 'pm_id pm_uptime unique_id restart_time NODE_APP_INSTANCE NODE_CHANNEL_FD'],
])('leaves out what %s sets for one server', (_, names) => {
  expect(sharedOf(names.split(' '))).toEqual([]);
});

it('counts an address that is about rights', () => {
  const names = ['ADMIN_IP', 'ALLOWED_HOST', 'SUPPORT'];
  expect(sharedOf(names)).toEqual(names);
});
