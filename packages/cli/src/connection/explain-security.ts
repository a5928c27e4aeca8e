/**
 * Rewrites the client's error messages about TLS and authentication. The new messages say which options of the
 * `odradek` command solve the problem.
 */
import type { ClientSecurity } from '@odradek/node';

/** Options of the client library in error messages, with the corresponding options of this command. */
const OPTIONS: readonly (readonly [string, string])[] = [
  ['Set tls.ca to the certificate of its authority', 'Name its authority with --ca'],
  ['set tls.cert and tls.key', 'set ssl.keystore.location in the file of --command-config'],
  ['leave out the option sasl', 'leave out --user'],
  [
    'Check that its listener uses TLS',
    'If its listener does not use TLS, leave out --tls and --ca',
  ],
];

/** Brokers close connections without an answer if the client should have used TLS or logged in. */
const CLOSED = /closed the connection\)?$/;

export function explainSecurity(error: unknown, { tls, sasl }: ClientSecurity): unknown {
  if (!(error instanceof Error)) return error;
  for (const [option, own] of OPTIONS) error.message = error.message.replace(option, own);
  if (!CLOSED.test(error.message)) return error;
  const missing = [
    ...(tls === undefined ? ['--ca or --tls if its listener uses TLS'] : []),
    ...(sasl === undefined ? ['--user if it demands a login'] : []),
    ...(tls !== undefined && tls.cert === undefined
      ? ['ssl.keystore.location in the file of --command-config if it demands a certificate']
      : []),
  ];
  if (missing.length > 0) error.message += `. Add ${missing.join(', or ')}`;
  return error;
}
