// SPDX-License-Identifier: Apache-2.0

/**
 * The TLS options with which Node trusts what a program in Go trusts: every certificate of the bundle, also an
 * intermediate without its root, and without a bundle the CAs of the operating system.
 * @param read `getCACertificates` of `node:tls`
 */
export const trustOf = <Bundle>(
  ca: Bundle | undefined,
  read: (store: 'system' | 'default') => readonly string[],
) => ({
  ca: ca ?? [...new Set([...read('system'), ...read('default')])],
  allowPartialTrustChain: true,
});
