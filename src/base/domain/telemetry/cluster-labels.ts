// SPDX-License-Identifier: Apache-2.0
/**
 * The labels that say which cluster telemetry comes from, and the message for a user whose telemetry mixes several
 * clusters. Workloads in two clusters often have the same names, so the other cluster's telemetry must be ignored.
 */

/** Some of the labels below, each with a value that is not empty. */
export type ClusterLabels = Readonly<Record<string, string>>;

/** The resource attributes of OTLP that name a cluster. */
export const CLUSTER_ATTRIBUTES: readonly string[] = ['k8s.cluster.name', 'k8s.cluster.uid'];

/** Prometheus labels that name a cluster. Labels that name a Prometheus replica are not among them. */
export const CLUSTER_NAMES: readonly string[] = [
  'cluster',
  'cluster_name',
  'clusterName',
  'cluster_id',
  'clusterID',
  'clusterId',
  'k8s_cluster',
  'k8s_cluster_name',
  'k8s_cluster_uid',
  'kube_cluster',
  'kubernetes_cluster',
];
/** These are often the only difference between two clusters, but may also be copied from the labels of pods. */
export const ENVIRONMENTS: readonly string[] = [
  'env',
  'environment',
  'stage',
  'deployment_environment',
  'deployment_environment_name',
];
/** Like {@link ENVIRONMENTS}, but less reliable: the series of a single pod may have several values. */
export const LOCATIONS: readonly string[] = ['region', 'datacenter', 'dc', 'site', 'tenant_id'];
/** The Prometheus Operator's name for the server that scraped a series. One cluster may have several. */
export const SCRAPER = 'prometheus';
/** The IP address at which a pod, or its kubelet, was scraped. */
export const ADDRESS = 'instance';
/** The label that names the pod of an ingress controller. */
export const REPORTER = 'controller_pod';

/** Labels of either protocol that name a cluster. */
export const NAMING_LABELS: readonly string[] = [...CLUSTER_NAMES, ...CLUSTER_ATTRIBUTES];
/** Labels that have the same value in all series of a pod. */
export const POD_WIDE_LABELS: readonly string[] = [...NAMING_LABELS, ...ENVIRONMENTS];
/** All labels that may tell clusters apart, the most reliable first. */
export const CLUSTER_LABELS: readonly string[] = [...POD_WIDE_LABELS, ...LOCATIONS, SCRAPER];

/** Returns the first of `labels` whose value differs between `a` and `b`. A missing label differs from any value. */
export const differingLabel = (
  a: ClusterLabels,
  b: ClusterLabels,
  labels: readonly string[],
): string | undefined => labels.find((label) => a[label] !== b[label]);

/** Telemetry about a namespace was ignored, because it is or may be from another cluster. */
export interface OtherCluster {
  readonly namespace: string;
  readonly source: 'prometheus' | 'alertmanager' | 'otlp';
  /** The label that shows the other cluster. */
  readonly label: string;
  /** The label's value for this cluster. Missing if unknown, and empty if this cluster's telemetry lacks the label. */
  readonly own?: string | undefined;
}

/** The type of the condition that a policy has while telemetry is ignored. */
export const TELEMETRY_IGNORED = 'TelemetryIgnored';

/** Says what was ignored and what to set. */
export const otherClusterText = ({ source, label, own }: OtherCluster): string => {
  if (source === 'otlp')
    return `OTLP telemetry has several values of \`${label}\`, so what may be from another cluster is ignored: send only this cluster's telemetry to Homeostat, or add \`k8s.pod.uid\` to it`;
  const setting = `set the chart value ${source}.matchLabels (--${source}-match-labels) to`;
  const ignored = source === 'prometheus' ? 'series in Prometheus' : 'alerts';
  if (label === ADDRESS || label === REPORTER || label === 'pod')
    return `${ignored} name pods that this cluster does not have, by \`${label}\`, and are ignored: if the API serves several clusters, ${setting} a label that only this one has`;
  const isSafeToQuote = own !== undefined && /^[\w./:-]{0,100}$/.test(own);
  const value = isSafeToQuote ? `\`${label}=${own}\`` : `this cluster's \`${label}\``;
  return `${ignored} have several values of the label \`${label}\`, so those that may be from another cluster are ignored: ${setting} ${value}`;
};
