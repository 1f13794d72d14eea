// SPDX-License-Identifier: Apache-2.0

/** Returns the host to pass to `listen`. Without one, Node takes `::` too, but falls back to IPv4 where the kernel lacks IPv6. */
export const listenHost = (host: string): string | undefined => (host === '::' ? undefined : host);
