// SPDX-License-Identifier: Apache-2.0
/** The entries of `--otlp-trusted-senders` and `--otlp-relays`: ServiceAccounts, addresses and address ranges. */
import { BlockList, isIP, SocketAddress } from 'node:net';

type SenderEntry =
  | { readonly kind: 'account'; readonly namespace: string }
  | { readonly kind: 'address'; readonly address: string }
  | { readonly kind: 'range'; readonly address: string; readonly prefix: number };

const ACCOUNT = /^([a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?)\/[a-z0-9](?:[-a-z0-9.]{0,251}[a-z0-9])?$/;
const RANGE = /^(.+)\/(0|[1-9][0-9]{0,2})$/;
const ADDRESS_BITS = { ipv4: 32, ipv6: 128 } as const;

const familyOf = (address: string) => (address.includes(':') ? 'ipv6' : 'ipv4');

/** Returns the one spelling of an address, which is IPv4 for an IPv4-mapped one; empty if the text is no address. */
export const canonicalAddress = (text: string): string => {
  if (isIP(text) !== 6) return isIP(text) === 4 ? text : '';
  return new SocketAddress({ address: text, family: 'ipv6' }).address.replace(
    /^::ffff:(?=.*\.)/,
    '',
  );
};

/** `null`: the text is no entry. */
export const readSenderEntry = (text: string): SenderEntry | null => {
  const namespace = ACCOUNT.exec(text)?.[1];
  if (namespace !== undefined) return { kind: 'account', namespace };
  if (isIP(text) !== 0) return { kind: 'address', address: canonicalAddress(text) };
  const [, address = '', bits] = RANGE.exec(text) ?? [];
  const prefix = Number(bits);
  const isRange = isIP(address) !== 0 && prefix <= ADDRESS_BITS[familyOf(address)];
  return isRange ? { kind: 'range', address, prefix } : null;
};

export class SenderEntries {
  /** `NAMESPACE/NAME` of each ServiceAccount. */
  readonly accounts = new Set<string>();
  /** The namespaces of those. */
  readonly namespaces = new Set<string>();
  readonly addresses = new Set<string>();
  readonly #ranges = new BlockList();

  constructor(texts: readonly string[] = []) {
    for (const text of texts) {
      const entry = readSenderEntry(text);
      if (entry?.kind === 'account') {
        this.accounts.add(text);
        this.namespaces.add(entry.namespace);
      } else if (entry?.kind === 'address') this.addresses.add(entry.address);
      else if (entry) this.#ranges.addSubnet(entry.address, entry.prefix, familyOf(entry.address));
    }
  }

  /** Whether an address is listed, by itself or in a range. */
  covers(address: string): boolean {
    return this.addresses.has(address) || this.#ranges.check(address, familyOf(address));
  }
}
