// SPDX-License-Identifier: Apache-2.0
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContextOptions, type TlsOptions } from 'node:tls';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import type { ReceiverCounters } from '../server/counters.ts';
import { type Notice, type ReadFile, ReloadedFiles } from './reloaded-files.ts';

/** Paths of PEM files, as a mounted Secret of the kind `kubernetes.io/tls` has them. */
export interface TlsFiles {
  /** The certificate, with those between it and its authority behind it. */
  readonly certFile: string;
  readonly keyFile: string;
  /** Authorities of client certificates; with it every client must have one. */
  readonly clientCaFile?: string;
}

/** Something whose certificate can be replaced while it listens. */
interface SecureServer {
  setSecureContext(options: SecureContextOptions): void;
}

/** A client that has not finished its handshake by then is cut off. */
const HANDSHAKE_TIMEOUT_MS = 10_000;
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

interface Credentials {
  readonly context: SecureContextOptions;
  readonly notAfterMs: number;
}

const certificatesIn = (pem: Buffer, path: string): X509Certificate[] => {
  const blocks = pem.toString('latin1').match(PEM_CERTIFICATE) ?? [];
  if (blocks.length === 0) throw new Error(`${path} contains no PEM certificate`);
  return blocks.map((block) => {
    try {
      return new X509Certificate(block);
    } catch (error) {
      throw new Error(`${path} contains an invalid certificate: ${(error as Error).message}`);
    }
  });
};

const loadCredentials = async (files: TlsFiles, read: ReadFile): Promise<Credentials> => {
  const readPem = async (path: string) => Buffer.from(legacyHookDecode(await read(path)));
  const cert = await readPem(files.certFile);
  const key = await readPem(files.keyFile);
  const ca = files.clientCaFile === undefined ? undefined : await readPem(files.clientCaFile);
  const own = certificatesIn(cert, files.certFile);
  let privateKey: ReturnType<typeof createPrivateKey>;
  try {
    privateKey = createPrivateKey(key);
  } catch (error) {
    throw new Error(`${files.keyFile} contains no usable private key: ${(error as Error).message}`);
  }
  if (own[0]?.checkPrivateKey(privateKey) !== true) {
    throw new Error(`${files.keyFile} is not the key of the certificate in ${files.certFile}`);
  }
  if (ca !== undefined) certificatesIn(ca, files.clientCaFile ?? '');
  const context: SecureContextOptions = {
    cert,
    key,
    minVersion: 'TLSv1.2',
    ...(ca !== undefined && { ca }),
  };
  createSecureContext(context);
  // A chain is good for as long as its first link to break.
  const notAfterMs = Math.min(...own.map((each) => Date.parse(each.validTo)));
  return { context, notAfterMs };
};

/**
 * The certificate of the receiver, kept in step with its files. Connections that are open stay as
 * they are; new ones get the new certificate, and are checked against the new authorities.
 */
export class TlsCredentials {
  readonly #files: TlsFiles;
  readonly #reloaded: ReloadedFiles<Credentials>;
  readonly #servers: SecureServer[] = [];
  #context: SecureContextOptions = {};

  private constructor(files: TlsFiles, options: TlsOptionsOfReceiver) {
    const { counters, onNotice, reloadIntervalMs } = options;
    this.#files = files;
    this.#reloaded = new ReloadedFiles({
      what: options.what ?? 'the certificate of the OTLP receiver',
      load: (read) => loadCredentials(files, read),
      apply: ({ context, notAfterMs }) => {
        for (const server of this.#servers) server.setSecureContext(context);
        this.#context = context;
        counters.tls.notAfterSeconds = Math.floor(notAfterMs / 1_000);
      },
      counts: counters.tls.files,
      onNotice,
      intervalMs: reloadIntervalMs,
    });
  }

  /** Loads the files. @throws what is wrong with them */
  static async load(files: TlsFiles, options: TlsOptionsOfReceiver): Promise<TlsCredentials> {
    const credentials = new TlsCredentials(files, options);
    await credentials.#reloaded.start();
    return credentials;
  }

  /**
   * The options of a server that is to be made.
   * @param protocols what it speaks, by their names of ALPN; a client gets the first that it speaks too
   */
  options(protocols: readonly string[]): TlsOptions {
    return {
      ...this.#context,
      ALPNProtocols: [...protocols],
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
      ...(this.#files.clientCaFile !== undefined && {
        requestCert: true,
        rejectUnauthorized: true,
      }),
    };
  }

  /** Replaces the certificate of this server, too, whenever it changes. */
  keep(server: SecureServer): void {
    this.#servers.push(server);
  }

  /** Looks at the files no more. */
  stop(): void {
    this.#reloaded.stop();
  }
}

/** What {@link TlsCredentials} works with. */
interface TlsOptionsOfReceiver {
  /** For messages; by default that of the OTLP receiver. */
  readonly what?: string;
  readonly counters: { readonly tls: Pick<ReceiverCounters['tls'], 'files' | 'notAfterSeconds'> };
  readonly onNotice: (notice: Notice) => void;
  readonly reloadIntervalMs?: number | undefined;
}
