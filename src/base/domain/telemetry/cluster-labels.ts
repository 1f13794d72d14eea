// SPDX-License-Identifier: Apache-2.0
/** The labels that say which cluster telemetry comes from, and what to tell a user when they show several. */

/** Some of the labels below, each with a value that is not empty. */
export type ClusterLabels = Readonly<Record<string, string>>;

/** The resource attributes of OTLP that name a cluster. */
export const CLUSTER_ATTRIBUTES: readonly string[] = ['k8s.cluster.name', 'k8s.cluster.uid'];

/** Labels that name a cluster. Those of Prometheus replicas do not. */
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
/** Often the only difference between two clusters, but also copied from the labels of pods. */
export const ENVIRONMENTS: readonly string[] = [
  'env',
  'environment',
  'stage',
  'deployment_environment',
  'deployment_environment_name',
];
/** The same, and one pod may also have series with several values. */
export const LOCATIONS: readonly string[] = ['region', 'datacenter', 'dc', 'site', 'tenant_id'];
/** The Prometheus Operator's name for the server that scraped a series. One cluster may have several. */
export const SCRAPER = 'prometheus';
/** The IP address at which a pod, or its kubelet, was scraped. */
export const ADDRESS = 'instance';
/** The label that names the pod of an ingress controller. */
export const REPORTER = 'controller_pod';

/** Labels of either protocol that name a cluster. */
export const NAMING_LABELS: readonly string[] = [...CLUSTER_NAMES, ...CLUSTER_ATTRIBUTES];
/** Labels of which one pod has one value. */
export const POD_WIDE_LABELS: readonly string[] = [...NAMING_LABELS, ...ENVIRONMENTS];
/** All labels that may tell clusters apart, the most reliable first. */
export const CLUSTER_LABELS: readonly string[] = [...POD_WIDE_LABELS, ...LOCATIONS, SCRAPER];

/** Finds the first of some labels that differs. A missing label differs from any value. */
export const differingLabel = (
  a: ClusterLabels,
  b: ClusterLabels,
  labels: readonly string[],
): string | undefined => labels.find((label) => a[label] !== b[label]);

/** Telemetry about a namespace was ignored, because it is or may be from another cluster. */
export interface OtherCluster {
  readonly namespace: string;
  readonly source: 'prometheus' | 'alertmanager' | 'otlp';
  /** The label that shows it. */
  readonly label: string;
  /** Its value for this cluster; missing: not known. Empty: this cluster's telemetry lacks the label. */
  readonly own?: string | undefined;
}

/** The type of the condition that a policy has meanwhile. */
export const TELEMETRY_IGNORED = 'TelemetryIgnored';

/** Says what was ignored and what to set. */
export const otherClusterText = ({ source, label, own }: OtherCluster): string => {
  if (source === 'otlp')
    return `OTLP telemetry has several values of \`${label}\`, so what may be from another cluster is ignored: send only this cluster's telemetry to Homeostat, or add \`k8s.pod.uid\` to it`;
  const setting = `set the chart value ${source}.matchLabels (--${source}-match-labels) to`;
  const what = source === 'prometheus' ? 'series in Prometheus' : 'alerts';
  if (label === ADDRESS || label === REPORTER || label === 'pod')
    return `${what} name pods that this cluster does not have, by \`${label}\`, and are ignored: if the API serves several clusters, ${setting} a label that only this one has`;
  const value =
    own !== undefined && /^[\w./:-]{0,100}$/.test(own)
      ? `\`${label}=${own}\``
      : `this cluster's \`${label}\``;
  return `${what} have several values of the label \`${label}\`, so those that may be from another cluster are ignored: ${setting} ${value}`;
};
