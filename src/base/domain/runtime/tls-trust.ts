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
