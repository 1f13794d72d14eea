// SPDX-License-Identifier: Apache-2.0
/**
 * Which proxy the environment names for an address, read as client-go does.
 * Source: golang.org/x/net/http/httpproxy.
 */
import { BlockList, isIP } from 'node:net';

/** Variables of a process. */
export type Environment = Readonly<Record<string, string | undefined>>;

const settingOf = (environment: Environment, name: string): string =>
  environment[name] || environment[name.toLowerCase()] || '';

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8);
LOOPBACK.addAddress('::1', 'ipv6');

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 6 ? 'ipv6' : 'ipv4');

const isInRange = (host: string, range: string): boolean => {
  const [, address = '', bits = ''] = /^(.+)\/(\d{1,3})$/.exec(range) ?? [];
  const family = familyOf(address);
  if (isIP(host) === 0 || isIP(address) === 0 || Number(bits) > (family === 'ipv4' ? 32 : 128)) {
    return false;
  }
  const list = new BlockList();
  list.addSubnet(address, Number(bits), family);
  return list.check(host, familyOf(host));
};

/** One entry of `NO_PROXY`: `*`, an address, a range, or a domain, of which `a.com` means its subdomains too. */
const isExempt = (entry: string, host: string, port: string): boolean => {
  if (entry === '*') return true;
  if (entry.includes('/')) return isInRange(host, entry);
  const [, name = entry, only] = /^(.*[^:]|\[.*\]):(\d+)$/.exec(entry) ?? [];
  if (only !== undefined && only !== port) return false;
  const domain = name.replace(/^\[(.*)\]$/, '$1').replace(/^\*\./, '.');
  if (isIP(host) !== 0) return host === domain;
  return domain.startsWith('.') ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
};

/** Names the proxy before a server; undefined: there is none. Nothing of this machine itself has one. */
export const proxyFor = (server: string, environment: Environment): string | undefined => {
  const { protocol, hostname, port } = new URL(server);
  const proxy = settingOf(environment, protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY');
  if (proxy === '') return undefined;
  const host = hostname.replace(/^\[(.*)\]$/, '$1').toLowerCase();
  if (host === 'localhost' || (isIP(host) !== 0 && LOOPBACK.check(host, familyOf(host)))) {
    return undefined;
  }
  const portOf = port || (protocol === 'https:' ? '443' : '80');
  const exempt = settingOf(environment, 'NO_PROXY').toLowerCase().split(',');
  const entries = exempt.map((each) => each.trim()).filter((each) => each !== '');
  if (entries.some((entry) => isExempt(entry, host, portOf))) return undefined;
  return proxy.includes('://') ? proxy : `http://${proxy}`;
};
