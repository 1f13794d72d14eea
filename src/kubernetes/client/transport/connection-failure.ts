// SPDX-License-Identifier: Apache-2.0
/** Explains why a connection failed. A certificate that is refused must not send anyone to look at the network. */
import { redact } from '../../../base/domain/text/redact.ts';

const TLS_FAILURES: readonly (readonly [code: RegExp, explanation: string])[] = [
  [
    /^(UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|CERT_(SIGNATURE|UNTRUSTED))|SELF_SIGNED/,
    "the server's certificate is not signed by a trusted CA; check certificate-authority in the kubeconfig",
  ],
  [
    /^CERT_(HAS_EXPIRED|NOT_YET_VALID)/,
    "the server's certificate has expired or is not valid yet; check it, and this machine's clock",
  ],
  [
    /^ERR_TLS_CERT_ALTNAME/,
    "the server's certificate is for another name; check server and tls-server-name in the kubeconfig",
  ],
  [
    /^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)/,
    'the server does not use TLS; check the scheme and the port',
  ],
  [/^ERR_SSL_.*ALERT.*(CERTIFICATE|UNKNOWN_CA)/, 'the server requires a valid client certificate'],
  [
    /^ERR_SSL_.*ALERT_HANDSHAKE/,
    'the server ended the handshake; it may require a client certificate',
  ],
  [/^ERR_(SSL|TLS)_|CERT|^INVALID_(CA|PURPOSE)/, 'the TLS handshake failed'],
];

/** undici wraps the errors of `fetch` and of proxies. */
const innermost = (error: unknown): NodeJS.ErrnoException => {
  const { cause, errors } = Object(error) as AggregateError;
  const inner: unknown = cause ?? errors?.[0];
  return inner instanceof Error ? innermost(inner) : Object(error);
};

/** What went wrong on a connection. */
export interface ConnectionFailure {
  /** As Node or undici names it; may be empty. */
  readonly code: string;
  readonly isTls: boolean;
  readonly explanation: string;
}

export const connectionFailureOf = (error: unknown): ConnectionFailure => {
  const { code: given, message = String(error) } = innermost(error);
  const code = typeof given === 'string' ? given : '';
  const tls = TLS_FAILURES.find(([pattern]) => pattern.test(code))?.[1];
  if (tls !== undefined) return { code, isTls: true, explanation: `${tls} (${code})` };
  const status = /^Proxy response \((\d+)\)/.exec(message)?.[1];
  const explanation = status ? `the proxy refused the tunnel with HTTP ${status}` : redact(message);
  return { code, isTls: false, explanation };
};
