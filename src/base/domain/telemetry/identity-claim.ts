// SPDX-License-Identifier: Apache-2.0
import type { ClusterLabels } from './cluster-labels.ts';

/**
 * The pod or service that telemetry claims to be about, according to its resource attributes. The claim is checked
 * against the API server before the telemetry is used.
 */
export interface IdentityClaim {
  readonly podUid?: string;
  readonly podName?: string;
  readonly namespace?: string;
  readonly container?: string;
  readonly serviceName?: string;
  readonly serviceNamespace?: string;
  readonly nodeName?: string;
  /** The exporter whose series the operator read from Prometheus. Missing for telemetry that was sent over OTLP. */
  readonly polled?: string;
  /** The labels that say which cluster the telemetry comes from, if it has any. */
  readonly cluster?: ClusterLabels;
  /** `namespace/name` of the pod that counted for another object, such as an ingress controller. */
  readonly reporter?: string;
  /**
   * The namespaces that the resource may report on. If missing, it may report on all.
   * The list is compared with an object's namespace according to the API server, never with a claimed namespace.
   */
  readonly speaksFor?: readonly string[];
  /** Anybody could have sent it, so it must never make an action automatic. `speaksFor` is then missing. */
  readonly isUnattributed?: true;
}

/** The resource attribute that carries {@link IdentityClaim.polled}. */
export const POLLED_ATTRIBUTE = 'homeostat.polled';
/** The resource attribute that carries {@link IdentityClaim.reporter}. */
export const REPORTER_ATTRIBUTE = 'homeostat.reporter';
/** The prefix of the resource attributes that carry the Prometheus labels of {@link IdentityClaim.cluster}. */
export const LABEL_ATTRIBUTE = 'homeostat.label.';

/** A placeholder for a sender that may report on no namespace. It is not a valid namespace name. */
const NO_NAMESPACE = '-';

/**
 * Identifies who vouches for a name that cannot be verified, such as a service name. Returns the sender's namespaces,
 * joined by commas, or `undefined` for a sender that may report on all namespaces.
 */
export const saidByOf = ({ speaksFor }: IdentityClaim): string | undefined =>
  speaksFor === undefined ? undefined : speaksFor.join(',') || NO_NAMESPACE;
