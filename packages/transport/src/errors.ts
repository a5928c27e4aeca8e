/**
 * Gives network errors a message that says what happened and what to do. There is one function for each of three cases:
 * a listener cannot start, an attempt to connect fails, or an open connection fails.
 */
import { TransportError } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { formatAddress } from './address.ts';
import { explainAlert } from './tls/errors.ts';

/** `portOption` names the command line option that changes the port: "--port" or "--http-port". */
export function listenError(
  cause: unknown,
  host: string,
  port: number,
  portOption: string,
): TransportError {
  const where = formatAddress(host, port);
  const sentences: Record<string, string> = {
    EADDRINUSE: `${where} is in use by another process. Stop that process, or choose another port with ${portOption} (0 chooses a free port).`,
    EACCES: `This user is not allowed to listen on ${where}. Choose port 1024 or higher with ${portOption}.`,
    EADDRNOTAVAIL: `${host} is not an address of this machine. Listen on an address of this machine (127.0.0.1: only for this machine; 0.0.0.0: all networks).`,
    ENOTFOUND: `The host name ${host} does not exist. Correct the name, or listen on an IP address.`,
    EAI_AGAIN: `The host name ${host} cannot be resolved at the moment. Try again, or listen on an IP address.`,
    ERR_SOCKET_BAD_PORT: `${port} is not a valid port. Choose a port from 0 to 65535 with ${portOption}.`,
  };
  return new TransportError(
    sentences[codeOf(cause)] ?? `Cannot listen on ${where}: ${messageOf(cause)}`,
    { cause },
  );
}

export function dialError(cause: unknown, address: string): TransportError {
  const sentences: Record<string, string> = {
    ECONNREFUSED: `Nothing listens on ${address}. Check that the broker is running and that this is its address.`,
    ENOTFOUND: `The host name in ${address} does not exist. Correct the name.`,
    EAI_AGAIN: `The host name in ${address} cannot be resolved at the moment. Try again.`,
    EHOSTUNREACH: `There is no route to ${address}. Check the network and the firewall.`,
    ENETUNREACH: `There is no route to ${address}. Check the network and the firewall.`,
    ETIMEDOUT: `${address} did not answer in time. Check the network and the firewall.`,
  };
  return new TransportError(
    sentences[codeOf(cause)] ?? `Cannot connect to ${address}: ${messageOf(cause)}`,
    { cause },
  );
}

export function connectionError(cause: unknown, address: string): TransportError {
  const sentences: Record<string, string> = {
    ECONNRESET: `${address} reset the connection.`,
    EPIPE: `${address} closed the connection while data was being sent.`,
    ETIMEDOUT: `${address} does not respond any more.`,
  };
  return new TransportError(
    sentences[codeOf(cause)] ??
      explainAlert(codeOf(cause), address) ??
      `The connection to ${address} failed: ${messageOf(cause)}`,
    { cause },
  );
}

function codeOf(cause: unknown): string {
  return cause instanceof Error && 'code' in cause ? String(cause.code) : '';
}
