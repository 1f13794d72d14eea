// SPDX-License-Identifier: Apache-2.0
import type { ClusterLabels } from './cluster-labels.ts';

/**
 * Who a point claims to speak for, as its resource attributes say. A claim, not a fact: identity is
 * checked against the API server before a sample enters a window.
 */
export interface IdentityClaim {
  readonly podUid?: string;
  readonly podName?: string;
  readonly namespace?: string;
  readonly container?: string;
  readonly serviceName?: string;
  readonly serviceNamespace?: string;
  readonly nodeName?: string;
  /** The exporter whose series the operator read from Prometheus; missing: it was sent over OTLP. */
  readonly polled?: string;
  /** The labels that say which cluster it comes from; missing: it has none. */
  readonly cluster?: ClusterLabels;
  /** `namespace/name` of the pod that counted for another object, such as an ingress controller. */
  readonly reporter?: string;
  /**
   * Namespaces whose objects the sender may speak for, as it proved when it connected; missing: all.
   * Checked against the namespace that the API server says, never against a claimed one.
   */
  readonly speaksFor?: readonly string[];
}

/** The resource attribute that carries {@link IdentityClaim.polled}. */
export const POLLED_ATTRIBUTE = 'homeostat.polled';
/** The one that carries {@link IdentityClaim.reporter}. */
export const REPORTER_ATTRIBUTE = 'homeostat.reporter';
/** Before the name of a Prometheus label, the one that carries it to {@link IdentityClaim.cluster}. */
export const LABEL_ATTRIBUTE = 'homeostat.label.';

/** Stands for the namespaces of a sender that has none; no namespace has this name. */
const NO_NAMESPACE = '-';

/**
 * Says whose word a name is that nothing but the claim backs, such as that of a service: the sender's
 * namespaces, joined by commas; `undefined` for a sender that may speak for all.
 */
export const saidByOf = ({ speaksFor }: IdentityClaim): string | undefined =>
  speaksFor === undefined ? undefined : speaksFor.join(',') || NO_NAMESPACE;
