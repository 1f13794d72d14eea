// SPDX-License-Identifier: Apache-2.0
import { hash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { Socket } from 'node:net';
import type { PeerCertificate, TLSSocket } from 'node:tls';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ReceiverCounters } from '../server/counters.ts';
import { type Refused, unauthenticated } from '../server/rpc-status.ts';
import type { KeyRing } from './key-ring.ts';
import { type Notice, ReloadedFiles } from './reloaded-files.ts';
import {
  type AcceptedAccounts,
  readSenderList,
  type Sender,
  type SenderList,
} from './sender-list.ts';
import { ServiceAccountTokens } from './service-account-tokens.ts';

/** A connection, whose certificate can be asked for if it is one by TLS. */
export type PeerSocket = Socket & Partial<Pick<TLSSocket, 'getPeerCertificate' | 'authorized'>>;

const BEARER = /^Bearer +([A-Za-z0-9._~+/-]+=*) *$/i;
const SPIFFE = /^spiffe:\/\/([^/]+)\/ns\/([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)\/sa\/([^/]{1,253})$/;

const NOBODY = unauthenticated(
  'a bearer token or a client certificate of a known sender is needed',
);
const WRONG_TOKEN = unauthenticated('the bearer token is not known');
const EXPIRED = unauthenticated('the client certificate has expired since the connection was made');
const UNLISTED_ACCOUNT = unauthenticated('the ServiceAccount is not an allowed sender');

interface AcceptingAccounts extends AcceptedAccounts {
  readonly tokens: ServiceAccountTokens;
}

/** Names in a client certificate that its authority has vouched for. */
interface CertificateNames {
  readonly commonName: string | null;
  readonly dnsNames: readonly string[];
  readonly uris: readonly string[];
  /** When the certificate ends, in ms since 1970. */
  readonly notAfterMs: number;
}

/** One name as OpenSSL prints it, quoted as JSON when it has a character that could deceive. */
const ENTRY = /([A-Za-z ]+):("(?:[^"\\]|\\.)*"|[^,"]*)(?:, |$)/y;

/** Splits the alternative names; what cannot be split without doubt gives none at all. */
const alternativeNames = (text: string): readonly (readonly [kind: string, name: string])[] => {
  const found: (readonly [string, string])[] = [];
  ENTRY.lastIndex = 0;
  while (ENTRY.lastIndex < text.length) {
    const match = ENTRY.exec(text);
    if (match === null) return [];
    const [, kind = '', name = ''] = match;
    // A quoted name is not one that a list of senders can hold.
    if (!name.startsWith('"')) found.push([kind, name]);
  }
  return found;
};

/** Reads the names of a certificate that has been verified; `null` when there is none. */
export const certificateNames = (
  certificate: Pick<PeerCertificate, 'subject' | 'subjectaltname' | 'valid_to'> | null,
): CertificateNames | null => {
  if (certificate === null || certificate.valid_to === undefined) return null;
  const names = alternativeNames(certificate.subjectaltname ?? '');
  const of = (kind: string): string[] =>
    names.filter(([each]) => each === kind).map(([, name]) => name);
  // Several common names come as a list: which one counts would be a guess.
  const commonName: unknown = certificate.subject?.CN;
  return {
    commonName: typeof commonName === 'string' ? commonName : null,
    dnsNames: of('DNS'),
    uris: of('URI'),
    notAfterMs: Date.parse(certificate.valid_to),
  };
};

/**
 * Tells who sends, by its token or its client certificate. A token that comes decides alone: with a
 * wrong one the certificate does not help.
 */
export class SenderGate {
  readonly #reloaded: ReloadedFiles<SenderList>;
  readonly #wallMs: () => UnixMs;
  /** Makes the places of tokens in the table unknowable, so that a look-up's time tells nothing. */
  readonly #salt = randomBytes(32);
  readonly #peers = new WeakMap<object, CertificateNames | 'none'>();
  #tokens = new Map<string, { readonly digest: Buffer; readonly sender: Sender }>();
  #names = new Map<string, Sender>();
  #trustDomain = '';
  readonly #issuerKeys: KeyRing;
  #accounts: AcceptingAccounts | null = null;

  private constructor(path: string, options: SenderGateOptions) {
    this.#wallMs = options.wallMs;
    this.#issuerKeys = options.issuerKeys;
    this.#reloaded = new ReloadedFiles({
      what: 'the list of OTLP senders',
      load: (read) => readSenderList(path, read),
      apply: (list) => {
        this.#take(list);
        options.counters.senders.known = list.senders.length;
      },
      counts: options.counters.senders.files,
      onNotice: options.onNotice,
      intervalMs: options.reloadIntervalMs,
    });
  }

  /** Loads the list. @throws what is wrong with it */
  static async load(path: string, options: SenderGateOptions): Promise<SenderGate> {
    const gate = new SenderGate(path, options);
    await gate.#reloaded.start();
    return gate;
  }

  /** Looks at the files no more. */
  stop(): void {
    this.#reloaded.stop();
  }

  /**
   * Tells who sends a request, or why it is refused.
   * @param authorization the header of that name
   */
  identify(authorization: string | undefined, socket: PeerSocket | undefined): Sender | Refused {
    if (authorization !== undefined) {
      const token = BEARER.exec(authorization)?.[1];
      if (token === undefined) return WRONG_TOKEN;
      return this.#byToken(token) ?? this.#byAccountToken(token);
    }
    const names = this.#namesOf(socket);
    if (names === null) return NOBODY;
    if (this.#wallMs() >= names.notAfterMs) return EXPIRED;
    return this.#byNames(names) ?? NOBODY;
  }

  #take(list: SenderList): void {
    const tokens = new Map<string, { digest: Buffer; sender: Sender }>();
    const names = new Map<string, Sender>();
    for (const { sender, proofs } of list.senders) {
      for (const digest of proofs.tokens) tokens.set(this.#placeOf(digest), { digest, sender });
      if (proofs.commonName !== undefined) names.set(`CN ${proofs.commonName}`, sender);
      if (proofs.dnsName !== undefined) names.set(`DNS ${proofs.dnsName}`, sender);
      if (proofs.uri !== undefined) names.set(`URI ${proofs.uri}`, sender);
      if (proofs.serviceAccount !== undefined) names.set(`SA ${proofs.serviceAccount}`, sender);
    }
    this.#tokens = tokens;
    this.#names = names;
    this.#trustDomain = list.trustDomain;
    this.#accounts = this.#accept(list.serviceAccounts);
  }

  #accept(accepted: AcceptedAccounts | undefined): AcceptingAccounts | null {
    if (accepted === undefined) return null;
    const { audience } = accepted;
    const options = { audience, keys: this.#issuerKeys, wallMs: this.#wallMs };
    return { ...accepted, tokens: new ServiceAccountTokens(options) };
  }

  #placeOf(digest: Buffer): string {
    return hash('sha256', Buffer.concat([this.#salt, digest]), 'base64');
  }

  #byToken(token: string): Sender | undefined {
    const digest = hash('sha256', token, 'buffer');
    const found = this.#tokens.get(this.#placeOf(digest));
    return found !== undefined && timingSafeEqual(found.digest, digest) ? found.sender : undefined;
  }

  #byAccountToken(token: string): Sender | Refused {
    if (this.#accounts === null) return WRONG_TOKEN;
    const account = this.#accounts.tokens.identify(token);
    if ('reason' in account) return account;
    const { namespace, name } = account;
    const listed = this.#names.get(`SA ${namespace}/${name}`);
    if (listed !== undefined) return listed;
    const { namespaces = [namespace] } = this.#accounts;
    return namespaces.includes(namespace)
      ? { name: `serviceAccount:${namespace}/${name}`, speaksFor: [namespace] }
      : UNLISTED_ACCOUNT;
  }

  #byNames({ uris, dnsNames, commonName }: CertificateNames): Sender | undefined {
    const keys = [...uris.map((uri) => `URI ${uri}`), ...dnsNames.map((name) => `DNS ${name}`)];
    if (commonName !== null) keys.push(`CN ${commonName}`);
    for (const key of keys) {
      const sender = this.#names.get(key);
      if (sender !== undefined) return sender;
    }
    // A SPIFFE identity is the only URI of its certificate.
    const [only] = uris;
    const match = uris.length === 1 && only !== undefined ? SPIFFE.exec(only) : null;
    if (match === null || match[1] !== this.#trustDomain) return undefined;
    const [, , namespace = '', , account = ''] = match;
    return { name: `spiffe:${namespace}/${account}`, speaksFor: [namespace] };
  }

  /** Reads the certificate once per connection. */
  #namesOf(socket: PeerSocket | undefined): CertificateNames | null {
    if (socket?.getPeerCertificate === undefined) return null;
    let names = this.#peers.get(socket);
    if (names === undefined) {
      const isVerified = socket.authorized === true;
      names = (isVerified ? certificateNames(socket.getPeerCertificate()) : null) ?? 'none';
      this.#peers.set(socket, names);
    }
    return names === 'none' ? null : names;
  }
}

/** What a {@link SenderGate} works with. */
interface SenderGateOptions {
  readonly counters: ReceiverCounters;
  /** Keys that check ServiceAccount tokens. */
  readonly issuerKeys: KeyRing;
  readonly onNotice: (notice: Notice) => void;
  readonly wallMs: () => UnixMs;
  readonly reloadIntervalMs?: number | undefined;
}
