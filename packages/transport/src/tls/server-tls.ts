/** Holds the TLS settings of a broker's listener. The certificates can be replaced while the listener is running. */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import {
  createSecureContext,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
  type TlsOptions,
} from 'node:tls';
import type { PeerCertificate } from '@odradek/ports';
import { formatAddress } from '../address.ts';
import { DerError } from './der.ts';
import { subjectOf } from './distinguished-name.ts';
import { explainFailedHandshake } from './errors.ts';

/** Whether clients send a certificate, in the words of Kafka's ssl.client.auth. */
export type ClientAuth = 'none' | 'requested' | 'required';

/** Certificate, key and trusted authorities in PEM, and the allowed versions and cipher suites. */
export type TlsMaterial = Pick<
  SecureContextOptions,
  'cert' | 'key' | 'ca' | 'ciphers' | 'minVersion' | 'maxVersion'
>;

export class ServerTls {
  readonly clientAuth: ClientAuth;
  readonly #asksForCertificate: boolean;
  readonly #servers = new Set<Server>();
  #material: TlsMaterial;

  /**
   * With `asksAlways` clients are asked for a certificate even with `clientAuth: 'none'`, for servers that need it for
   * some of their paths. Throws if the key does not fit the certificate.
   */
  constructor(
    material: TlsMaterial,
    clientAuth: ClientAuth,
    { asksAlways = false }: { readonly asksAlways?: boolean } = {},
  ) {
    createSecureContext(material);
    this.#material = material;
    this.clientAuth = clientAuth;
    this.#asksForCertificate = asksAlways || clientAuth !== 'none';
  }

  get material(): TlsMaterial {
    return this.#material;
  }

  /**
   * Installs new certificates for new connections. Open connections keep the old certificates. Throws if `material` is
   * not usable, in which case nothing changes.
   */
  replace(material: TlsMaterial): void {
    createSecureContext(material);
    this.#material = material;
    for (const server of this.#servers) server.setSecureContext(this.#contextOptions());
  }

  /** The options for `tls.createServer` and `https.createServer`. */
  serverOptions(): TlsOptions {
    return {
      ...this.#contextOptions(),
      requestCert: this.#asksForCertificate,
      // Without this option OpenSSL accepts clients that send no certificate.
      rejectUnauthorized: this.clientAuth === 'required',
      handshakeTimeout: handshakeTimeoutMs,
    };
  }

  /** `onFailed` is called for each connection whose handshake failed. */
  attach(server: Server, onFailed: (remoteAddress: string, reason: string) => void): void {
    this.#servers.add(server);
    server.once('close', () => this.#servers.delete(server));
    server.on('connection', (socket: Socket) => {
      // Node remembers the address only if it was read. Otherwise the address is lost when the connection ends.
      void socket.remoteAddress;
    });
    server.on('tlsClientError', (error, socket) =>
      onFailed(addressOf(socket), explainFailedHandshake(error, socket)),
    );
  }

  /**
   * Returns the client's certificate if `clientAuth` asks for it. Returns a text if the connection must be closed, for
   * example because the truststore does not verify the certificate.
   */
  certificateOf(socket: TLSSocket): PeerCertificate | undefined | string {
    if (this.clientAuth === 'none') return undefined;
    if (this.clientAuth === 'requested' && socket.getPeerX509Certificate() === undefined)
      return undefined;
    return verifiedCertificateOf(socket);
  }

  #contextOptions(): SecureContextOptions {
    // Without session tickets every client sends its certificate again. So a new truststore applies at once.
    return this.#asksForCertificate
      ? { ...this.#material, secureOptions: constants.SSL_OP_NO_TICKET }
      : this.#material;
  }
}

/** The verified certificate of the other end, or the reason why there is none. */
export function verifiedCertificateOf(socket: TLSSocket): PeerCertificate | string {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return 'the client has sent no certificate';
  if (!socket.authorized)
    return `the truststore does not verify the client's certificate (${String(socket.authorizationError)})`;
  try {
    return { subject: subjectOf(certificate.raw) };
  } catch (error) {
    if (error instanceof DerError) return `the client's certificate ${error.message}`;
    throw error;
  }
}

/** Clients that do not finish the handshake occupy a connection for this time. */
const handshakeTimeoutMs = 10_000;

/** The socket of a failed handshake has no address any more. Node keeps the TCP socket behind it in `_parent`. */
function addressOf(socket: TLSSocket): string {
  const { _parent: parent } = socket as TLSSocket & { readonly _parent?: Socket };
  const { remoteAddress, remotePort } =
    socket.remoteAddress === undefined ? (parent ?? socket) : socket;
  return formatAddress(remoteAddress ?? 'unknown', remotePort ?? 0);
}
