// SPDX-License-Identifier: Apache-2.0

/**
 * - `direct`: the receiver knows the pod by its address.
 * - `collector`: a trusted Collector overwrites the name and namespace of the pod.
 * - `unmatched`: the Collector cannot tell the pod, and removes what it says of Kubernetes.
 * - `unattributed`: nobody knows the sender, so it may name any pod.
 */
export const ROUTES = ['direct', 'collector', 'unattributed', 'direct', 'unmatched'] as const;
export const LIES = ['pods', 'calls', 'joins', 'proxy', 'queues', 'nodes', 'flood'] as const;

export interface ForgerSpec {
  readonly route: (typeof ROUTES)[number];
  readonly lies: readonly (typeof LIES)[number][];
  /** From the first event on, it reports the victim's pods as failing, or as well. */
  readonly aim: 'blame' | 'hide';
}
