/**
 * Chooses the variables of the environment on which an app's rules may depend. Any dependency can read any of them, so all count,
 * except for those that are known to differ from server to server.
 */

/** Hosts, supervisors and shells give these another value on each server, or set them only on some. */
const OF_ONE_SERVER = [
  /^(ODRADEK|KUBERNETES|K8S|ECS|AWS_CONTAINER|FLY|NOMAD|SYSTEMD|MEMORY_PRESSURE|LISTEN|WATCHDOG|NODE_CHANNEL)_/,
  /^(SSH|SUDO|XDG|DBUS|LC|TERM|TMUX|VSCODE|npm)_/,
  /(^|_)(POD|INSTANCE|REPLICA|MACHINE|CONTAINER|ALLOC|DYNO|ORDINAL)(_|$)/,
  /(^|_)(PORT|HOST|HOSTNAME|IP|IPV6|ADDR|ADDRESS|LISTENERS?|ZONE|REGION|RACK|DIR|PATH|PID)$/,
  /(^|_)(NODE|SERVER|BROKER|WORKER|TASK|CLIENT|UNIQUE|INVOCATION)_(ID|NAME|INDEX|SLOT)$/,
  /^(_|HOME|PWD|OLDPWD|INIT_CWD|USER|LOGNAME|SHELL|SHLVL|TMP|TEMP|TMPDIR|COMPUTERNAME|DEBUG|LOG_LEVEL|NODE_OPTIONS)$/,
  /^(TERM|COLORTERM|COLUMNS|LINES|LS_COLORS|DISPLAY|WINDOWID|TMUX|STY|MOTD_SHOWN|JOURNAL_STREAM|NOTIFY_SOCKET)$/,
  // PM2 passes its whole record of a process on.
  /^(pm_|axm_|(unique_id|created_at|restart_time|unstable_restarts|prev_restart_delay|exit_code|status|name|vizion_running|km_link|node_version)$)/,
];
/** Kubernetes adds these for each service that has existed when the pod was started. */
const OF_OTHER_SERVICE = /_SERVICE_(HOST|PORT)(_|$)|_PORT_\d+_(TCP|UDP|SCTP)(_|$)/;
/** Such a name counts even if it ends like an address, as `ADMIN_IP` does. */
const OF_RIGHTS = /ADMIN|OWNER|ALLOW|DENY|DENIED|BLOCK|BANNED|TRUST|MAIL/;

const isOfOneServer = (name: string): boolean =>
  OF_OTHER_SERVICE.test(name) ||
  (OF_ONE_SERVER.some((pattern) => pattern.test(name)) &&
    (name.startsWith('ODRADEK_') || !OF_RIGHTS.test(name)));

export const sharedVariables = (environment: NodeJS.ProcessEnv): Record<string, string> =>
  Object.fromEntries(
    Object.entries(environment).flatMap(([name, value]) =>
      value === undefined || isOfOneServer(name) ? [] : [[name, value]],
    ),
  );
