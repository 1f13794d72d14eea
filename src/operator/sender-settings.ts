// SPDX-License-Identifier: Apache-2.0
import { readSenderEntry } from '../ingestion/otlp/trust/sender-entries.ts';
import { file, list } from './setting-schemas.ts';

const senders = list.superRefine((all, context) => {
  for (const entry of all.filter((each) => readSenderEntry(each) === null)) {
    const message = `${JSON.stringify(entry)} must be NAMESPACE/SERVICEACCOUNT, an IP address, or a range such as 10.0.0.0/24`;
    context.addIssue({ code: 'custom', message });
  }
});

export const SENDER_SETTINGS = {
  otlpSenders: {
    schema: file,
    default: '',
    help: 'YAML file that lists the allowed senders, their credentials and their namespaces; empty: a sender is known by its source address',
  },
  otlpTrustedSenders: {
    schema: senders,
    default: '',
    help: 'senders without a credential that may speak for all namespaces, separated by commas: NAMESPACE/SERVICEACCOUNT, an address or a CIDR',
  },
  otlpRelays: {
    schema: senders,
    default: '',
    help: 'Collectors that believe their senders, listed the same way: they are heard for all namespaces, but never make an action automatic',
  },
} as const;
