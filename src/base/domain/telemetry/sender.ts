// SPDX-License-Identifier: Apache-2.0

/** The namespaces that a known sender may report on, or `*` for a trusted sender. */
export type SpeaksFor = readonly string[] | '*';

/** Names the sender of an OTLP request in messages. It grants nothing. */
export type SenderName =
  | { readonly kind: 'credential'; readonly name: string }
  | {
      readonly kind: 'pod';
      readonly namespace: string;
      readonly serviceAccount: string;
      readonly pod: string;
    }
  /** No single pod is known to have the address. */
  | { readonly kind: 'address'; readonly address: string };

/** What the receiver found out about the sender of a request. */
export interface Attribution {
  /** Missing: the request is unattributed. */
  readonly speaksFor?: SpeaksFor;
  readonly sender?: SenderName;
  /** The sender is unattributed because it is listed as a relay. */
  readonly isRelay?: true;
}
