// SPDX-License-Identifier: Apache-2.0

/**
 * Returns the TLS options with which Node trusts the same certificates as a Go program such as kubectl. With a CA
 * bundle, that is every certificate in it, even an intermediate without its root. Without one, the CAs of the operating
 * system are trusted too.
 * @param read `getCACertificates` of `node:tls`
 */
export const trustOf = <Bundle>(
  ca: Bundle | undefined,
  read: (store: 'system' | 'default') => readonly string[],
) => ({
  ca: ca ?? [...new Set([...read('system'), ...read('default')])],
  allowPartialTrustChain: true,
});

/**
 * Returns the TLS options with which Node expects a name in the server's certificate. The name may be an IP address,
 * which TLS does not send and Node refuses as `servername`.
 * @param check `checkServerIdentity` of `node:tls`
 */
export const expectingName = <Certificate>(
  name: string,
  check: (name: string, certificate: Certificate) => Error | undefined,
) =>
  /^[\d.]+$|:/.test(name)
    ? { checkServerIdentity: (_: string, certificate: Certificate) => check(name, certificate) }
    : { servername: name };
