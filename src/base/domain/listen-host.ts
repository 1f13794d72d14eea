// SPDX-License-Identifier: Apache-2.0

/**
 * Returns the host to pass to `listen`. As in Go, a wildcard means all addresses of both families. Node does that only
 * without a host, and then falls back to IPv4 where the kernel lacks IPv6.
 */
export const listenHost = (host: string): string | undefined =>
  host === '0.0.0.0' || host === '::' ? undefined : host;
