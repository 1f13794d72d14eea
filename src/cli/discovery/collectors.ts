// SPDX-License-Identifier: Apache-2.0
/** Finds the cluster's Collectors by their images, and reads their configurations with the user's permissions. */
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { type Flaw, flawOf } from './collector-config.ts';

/** Matches the last part of the image's name. Vendors call theirs such as `splunk-otel-collector`. */
const COLLECTOR_IMAGE = /(otel|opentelemetry|dot)-?col|^alloy$/;
const AGENT_IMAGE = /^(beyla|ebpf-instrument|opentelemetry-ebpf-instrumentation)$/;

/** The pods of one ServiceAccount, of which some are Collectors. Any tenant can create such pods. */
export interface Collector {
  readonly namespace: string;
  /** `NAMESPACE/SERVICEACCOUNT`. */
  readonly sender: string;
  /** The pod specs of all its workloads. */
  readonly pods: readonly unknown[];
}

export interface Inspection {
  readonly flaw: Flaw | 'FromProcess' | 'SharedAccount' | undefined;
  readonly usesHostNetwork: boolean;
  /** It offers what it receives to Prometheus, which labels those series with the Collector's namespace. */
  readonly isScraped: boolean;
}

/** A Collector beside an application speaks for its own pod, and needs no trust. */
const containerOf = (pod: unknown): unknown => listAt(pod, 'containers')[0];

const imageOf = (pod: unknown): string =>
  textAt(containerOf(pod), 'image').replace(/@.*/s, '').split('/').at(-1)?.split(':')[0] ?? '';

const isCollector = (pod: unknown): boolean =>
  COLLECTOR_IMAGE.test(imageOf(pod)) || AGENT_IMAGE.test(imageOf(pod));

/** The chart trusts its own Collectors. */
const isShipped = (workload: KubeObject): boolean => {
  const labels = at(workload, 'spec', 'template', 'metadata', 'labels');
  return (
    textAt(labels, 'homeostat.dev/trusted-sender') === 'true' ||
    textAt(labels, 'app.kubernetes.io/name') === 'homeostat-collector'
  );
};

/** @param workloads Deployments, DaemonSets and StatefulSets, also those that the OpenTelemetry Operator has made */
export const collectorsIn = (workloads: readonly KubeObject[]): readonly Collector[] => {
  const all = workloads
    .filter((each) => !isShipped(each))
    .map((each) => {
      const [{ namespace = '' }, pod] = [each.metadata, at(each, 'spec', 'template', 'spec')];
      return {
        namespace,
        pod,
        sender: `${namespace}/${textAt(pod, 'serviceAccountName') || 'default'}`,
      };
    });
  return [...Map.groupBy(all, ({ sender }) => sender)]
    .map(([sender, own]) => ({
      sender,
      namespace: own[0]?.namespace ?? '',
      pods: own.map(({ pod }) => pod),
    }))
    .filter(({ pods }) => pods.some(isCollector));
};

/** The only file of its configuration. Several files, or `--set`, are merged in ways that are not followed here. */
const configPathOf = (container: unknown): string | undefined => {
  const line = [...listAt(container, 'command'), ...listAt(container, 'args')].join(' ');
  const paths = [...line.matchAll(/(?:--config[= ]|\brun )(?:file:)?(\S+)/g)];
  return paths.length === 1 && !line.includes('--set') ? paths[0]?.[1] : undefined;
};

/** The key of a ConfigMap that is mounted at that path. */
const configKeyOf = (pod: unknown) => {
  const path = configPathOf(containerOf(pod)) ?? '';
  const lengthOf = (mount: unknown) => textAt(mount, 'mountPath').length;
  const folderOf = (mount: unknown) => textAt(mount, 'mountPath').replace(/\/?$/, '/');
  const [mount] = listAt(containerOf(pod), 'volumeMounts')
    .filter((each) => `${path}/`.startsWith(folderOf(each)))
    .toSorted((a, b) => lengthOf(b) - lengthOf(a));
  const volume = listAt(pod, 'volumes').find(
    (each) => textAt(each, 'name') === textAt(mount, 'name'),
  );
  const file = path.slice(folderOf(mount).length) || textAt(mount, 'subPath');
  const item = listAt(volume, 'configMap', 'items').find((each) => textAt(each, 'path') === file);
  return { name: textAt(volume, 'configMap', 'name'), key: textAt(item, 'key') || file };
};

/** Empty: it cannot be read. */
const configOf = async (cluster: Cluster, namespace: string, pod: unknown): Promise<string> => {
  const { name, key } = configKeyOf(pod);
  // The API server does not check this name, and it becomes part of a request.
  if (!/^[a-z0-9][-a-z0-9.]*$/.test(name)) return '';
  try {
    return textAt(await cluster.get(BUILT_IN.configMaps, { namespace, name }), 'data', key);
  } catch (error) {
    if (error instanceof ApiError && error.code !== 0) return '';
    throw error;
  }
};

/** Tenants can create any number of workloads, and each would be a request. */
const MAX_READ = 5;

/** @returns `undefined`: it is a Grafana Alloy that handles no OTLP @throws ApiError */
export const inspect = async (
  cluster: Cluster,
  { namespace, pods }: Collector,
): Promise<Inspection | undefined> => {
  const own = pods.filter(isCollector);
  const read = own.slice(0, MAX_READ);
  const configs = await Promise.all(read.map((pod) => configOf(cluster, namespace, pod)));
  if (
    read.every(
      (pod, index) =>
        imageOf(pod) === 'alloy' && configs[index] && !configs[index].includes('otelcol.'),
    )
  )
    return undefined;
  const flaws = own.map((pod, index) =>
    // They copy OTEL_RESOURCE_ATTRIBUTES of the observed process over what they know of its pod.
    AGENT_IMAGE.test(imageOf(pod)) ? 'FromProcess' : flawOf(configs[index] ?? ''),
  );
  return {
    flaw: flaws.find(Boolean) ?? (own.length < pods.length ? 'SharedAccount' : undefined),
    usesHostNetwork: own.every((pod) => at(pod, 'hostNetwork') === true),
    isScraped: configs.some((text) =>
      /^exporters:\n(?:(?: .*)?\n)*? +prometheus(\/.*)?:/m.test(text),
    ),
  };
};
