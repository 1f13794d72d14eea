// SPDX-License-Identifier: Apache-2.0

/** An IPv4-mapped IPv6 address, as the URL parser writes it. */
const MAPPED = /^::ffff:([0-9a-f]{1,4}):([0-9a-f]{1,4})$/;
const BRACKETS = /^\[([^\]]*)\](?::\d*)?$/;

/**
 * Normalizes a host: lower case, without port, brackets or zone. IPv6 is written as in RFC 5952. IPv4-mapped addresses,
 * which dual-stack sockets report, become plain IPv4.
 */
export const canonicalHost = (text: string): string => {
  const lower = text.toLowerCase();
  const host = BRACKETS.exec(lower)?.[1] ?? lower;
  const colon = host.indexOf(':');
  if (colon < 0) return host;
  if (host.indexOf(':', colon + 1) < 0) return host.slice(0, colon);
  const [address = ''] = host.split('%', 1);
  // The URL standard writes IPv6 as RFC 5952 does.
  const written = URL.parse(`http://[${address}]`)?.hostname.slice(1, -1) ?? host;
  const [, high = '', low = ''] = MAPPED.exec(written) ?? [];
  if (high === '') return written;
  return [high, low]
    .map((part) => Number.parseInt(part, 16))
    .flatMap((part) => [part >> 8, part & 0xff])
    .join('.');
};

/** Normalizes an IPv6 address so that a port can follow it. Returns any other text as it is. */
export const bracketed = (text: string): string => {
  if (!/^\[?[\da-f]*:[\da-f]*:[\da-f:.]*\]?$/i.test(text)) return text;
  const host = canonicalHost(text);
  return host.includes(':') ? `[${host}]` : host;
};
