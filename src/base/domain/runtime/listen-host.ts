// SPDX-License-Identifier: Apache-2.0

/**
 * Returns the host to pass to `listen`. `::` becomes `undefined`: without a host, Node also listens on `::`, but falls
 * back to IPv4 if the kernel lacks IPv6.
 */
export const listenHost = (host: string): string | undefined => (host === '::' ? undefined : host);
