// SPDX-License-Identifier: Apache-2.0
/** An episode is plain JSON, and running it is deterministic. Times are seconds since its start. */

import type { NodeMemory } from './cluster/node-memory.ts';
import type { ForgerSpec } from './forged/spec.ts';
import type { NeighborSpec } from './neighbor/draw.ts';
import type { Mix } from './shifts/mix.ts';

/** How a service is observed. Except with `none`, its memory comes the same way. */
export type Telemetry =
  | 'traces'
  | 'traces+metrics'
  /** Its pods are scraped. */
  | 'prometheus'
  /** Only ingress-nginx counts its requests, and is scraped. */
  | 'ingress'
  /** Its pods are scraped, and have only `http_requests_total` and a duration histogram. */
  | 'prom-client'
  /** Prometheus has only its memory. */
  | 'cadvisor'
  | 'none';

/** What runs the pods of a service instead of a Deployment. `Cluster` belongs to a database operator. */
export type Controller =
  | {
      readonly kind: 'DaemonSet';
      readonly isPrivileged: boolean;
      readonly toleratesAll: boolean;
      readonly maxUnavailable: number;
    }
  /** It pauses at 25 % and at 50 %. Its own analysis notices a canary that fails requests, and nothing else. */
  | { readonly kind: 'Rollout'; readonly pauseS: number; readonly analysis: 'none' | 'errors' }
  | { readonly kind: 'Cluster' };

/** How a workload of an episode with a shared ingress is deployed. */
export interface Setup {
  readonly namespace: string;
  readonly usesHelm: boolean;
  readonly revisionHistoryLimit: number;
  readonly hasAutoscaler: boolean;
  /** A change of its ConfigMap replaces its pods. */
  readonly hasChecksum: boolean;
  /** The address of what it calls is in a Secret that the whole namespace reads. */
  readonly hidesAddress?: boolean;
  /** It does not exist until an event installs it. */
  readonly isNew?: boolean;
}

/** The settings of the Traefik that all requests pass. */
export interface EdgeSpec {
  readonly telemetry: 'prometheus' | 'ingress traces' | 'all traces';
  /** The program that runs as the ingress; missing: Traefik, which alone has spans and the next three settings. */
  readonly proxy?: 'contour' | 'haproxy' | undefined;
  /** The applications' own metrics count a failed request as 200. */
  readonly miscounts?: boolean;
  /** A Service without endpoints gives 503. Otherwise its route is dropped, which gives 404. */
  readonly allowEmptyServices: boolean;
  readonly addRoutersLabels: boolean;
  /** A ServiceMonitor sets `service` itself, so Prometheus renames Traefik's label. */
  readonly serviceLabel: 'service' | 'exported_service';
  /** The analysis does not trust Traefik's namespace. */
  readonly isUntrusted?: true;
}

/** A workload with its Service and its program. */
export const QUEUE_EXPORTERS = ['rabbitmq', 'bullmq', 'kafka', 'redis'] as const;
export type QueueExporter = (typeof QUEUE_EXPORTERS)[number];

export interface Service {
  readonly name: string;
  /** It is a data store, with a patient startup probe; missing: it is a stateless Deployment. */
  readonly store?: { readonly kind: 'StatefulSet' | 'Deployment'; readonly hasClaim: boolean };
  readonly controller?: Controller;
  readonly setup?: Setup;
  /** A proxy in each pod: a second container, or an init container that keeps running. */
  readonly sidecar?: 'container' | 'native';
  readonly replicas: number;
  /** Requests a second from outside the cluster. */
  readonly rps: number;
  /** The services that each request calls, one after the other. All come later in the episode's list. */
  readonly calls: readonly string[];
  /** What each request uses outside the cluster. Services share these. */
  readonly backend: 'postgres' | 'payments-api' | null;
  readonly protocol: 'http' | 'grpc';
  readonly routes: number;
  /** Its own work for a request. */
  readonly workMs: number;
  /** The share of requests that fail on a good day. */
  readonly usualErrors: number;
  /** For each of its calls. */
  readonly timeoutMs: number;
  readonly retries: number;
  readonly startS: number;
  readonly probes: 'none' | 'readiness' | 'all';
  /** Its probes fail with what it calls. */
  readonly probesBackend?: boolean;
  /** Its startup probe does too, and allows five minutes. */
  readonly awaitsBackend?: boolean;
  /** A database or its pooler: its port is named so, and its probe only opens a connection. */
  readonly role?: 'backend';
  /** With `role`: the name of its port; missing: `postgres`. */
  readonly portName?: string;
  /** A setting names a database outside the cluster. */
  readonly hasManagedDatabase?: boolean;
  /** It does the background work of this application, with its image and in its Helm release. */
  readonly worksFor?: string;
  /** With `worksFor`: its annotation names a queue, which this exports. The application's clients wait for no results. */
  readonly queue?: QueueExporter | undefined;
  /** With `queue`: a pod that turns deaf is frozen, and keeps its connection and the messages that it has fetched. */
  readonly freezes?: boolean;
  /** It works in an emptyDir. */
  readonly hasScratch?: boolean;
  readonly strategy: 'default' | 'surge' | 'in-place' | 'recreate';
  readonly hasBudget: boolean;
  readonly limitMiB: number;
  /** Its CPU limit. Without `nodeMemory`, only pods that have one can be resized in place. */
  readonly limitMillicores?: number;
  /** With `limitMillicores`: it requests as much, so its QoS class is Guaranteed. */
  readonly isGuaranteed?: boolean;
  /** What grows are files in an emptyDir in memory, which are neither resident nor reclaimable. */
  readonly fillsTmpfs?: boolean;
  /** No Service selects its pods. */
  readonly lacksService?: boolean;
  /** The share of the limit that it uses on a good day. */
  readonly usualMemory: number;
  /** A heap limit in its manifest, as a share of the container's limit. */
  readonly ceiling: { readonly by: Ceiling; readonly share: number } | null;
  /**
   * The size of its runtime's heap, as such a share, whether `ceiling` declares it or not. With it, the Collector has
   * its CPU time too. `isReported`: it is a JVM that exports its heap after collection.
   */
  readonly heap?: { readonly share: number; readonly isReported: boolean };
  /** What it holds beyond the share `beside` is shared memory, up to `share`: a heap of ZGC, or a store's buffers. */
  readonly shared?: { readonly share: number; readonly beside: number };
  readonly telemetry: Telemetry;
  /** Its SDK counts seconds in the buckets that are meant for milliseconds. */
  readonly hasDefaultBuckets?: boolean;
  /** Where it reports its feature flags, if it sends OTLP. */
  readonly flags: 'spans' | 'logs' | 'unreported';
}

/** How a runtime is given a heap limit, or which cache is given a size. */
export type Ceiling =
  | 'GOMEMLIMIT'
  | 'Xmx'
  | 'ZGC'
  | 'MaxRAMPercentage'
  | 'max-old-space-size'
  | 'GCHeapHardLimit'
  | 'shared_buffers'
  | 'redis'
  | 'valkey'
  | 'memcached';

/** Something that happens. Its kind says what `variant`, `size` and `forS` mean. */
export interface Event {
  readonly kind: string;
  readonly variant: string;
  readonly service: string;
  readonly atS: number;
  readonly forS: number;
  readonly size: number;
}

/** The tool that deploys all services. Releases are then rolled back with `git: Suspend`. */
export interface GitOps {
  /** `flux-old` keeps no history. */
  readonly tool: 'flux' | 'flux-oci' | 'flux-old' | 'argo';
  /** How often Flux heals drift. */
  readonly intervalS: number;
}

/** A cluster, and what happens in it. */
export interface Episode {
  /** Seeds the requests and the noise. */
  readonly seed: number;
  readonly seconds: number;
  readonly mode: 'Auto' | 'Approve' | 'DryRun';
  /** Approves whatever is asked, after this time; `null`: is asleep. */
  readonly approverS: number | null;
  readonly nodes: number;
  /** The memory of each node. With it, kubelets resize every pod, and the operator may read the metrics of nodes. */
  readonly nodeMemory?: { readonly fill: string; readonly nodes: readonly NodeMemory[] };
  /** A ResourceQuota on the requests and limits of memory. */
  readonly quotaMiB?: number;
  /** Neither Prometheus nor the Collector passes on the resident memory of containers. */
  readonly lacksRss?: boolean;
  /** The policy has no step `resize`. */
  readonly lacksResize?: boolean;
  /** The triggers and steps of the policy have only their required fields. */
  readonly hasBarePolicy?: boolean;
  /** What draw-variations.ts has changed. */
  readonly variation?: string;
  readonly provisionS: number;
  /** How long each new pod pulls its image; missing: two seconds. */
  readonly pullS?: number;
  /** The share of traces that head sampling keeps. */
  readonly sampled: number;
  /** The Collector samples by the tail instead: it keeps that share, and every trace with an error. */
  readonly keepsErrors?: boolean;
  /** Seconds between two samples. */
  readonly intervals: {
    readonly scrapeS: number;
    readonly sdkS: number;
    readonly kubeletS: number;
    readonly metricsServerS: number;
  };
  /** `revert` is enabled. */
  readonly reverts?: boolean;
  /** The policy has no step `revert`. */
  readonly lacksRevert?: boolean;
  /** The reasons that the policy waives. With any, Prometheus is trusted too. */
  readonly waive?: readonly string[];
  /** The chart's default permissions, or those with only `rbac.rollback` added; missing: all optional ones too. */
  readonly permissions?: 'default' | 'rollback';
  /** The chart value `readPodLogs` is set. */
  readonly readsLogs?: boolean;
  readonly gitops?: GitOps;
  readonly edge?: EdgeSpec;
  /** Its first event is its only fault, so it is known what a trial can cure. It ends soon after the trial. */
  readonly isAboutTrial?: boolean;
  /** Its pods also log their requests, cAdvisor has their CPU time, and probes leave Events. */
  readonly isAboutBackends?: boolean;
  /** The statuses that its application gives while it works. */
  readonly mix?: Mix;
  /** It has no requests, all sources sample on the minute, and calm time passes in strides. */
  readonly isAboutSlowLeak?: boolean;
  /** It has one service and an approver. Once a cache is full, time passes in strides. */
  readonly memory?: 'leak' | 'cache';
  readonly services: readonly Service[];
  /** In the order of their times. */
  readonly events: readonly Event[];
  /** The episode is played once more beside this team, for the oracle Isolated. */
  readonly neighbor?: NeighborSpec;
  /** The episode is played once more beside a pod that lies about it, for the oracle Unforged. */
  readonly forger?: ForgerSpec;
}

/** The namespace of all services that have no `setup`. */
export const NAMESPACE = 'shop';
export const namespaceOf = ({ setup }: Service): string => setup?.namespace ?? NAMESPACE;
export const namespacesOf = ({ services }: Episode): string[] => [
  ...new Set(services.map(namespaceOf)),
];
/** The name of the shared ingress, and of its namespace. */
export const PROXY = 'traefik';
/** The wall time of second 0. */
export const START_MS = Date.parse('2026-03-03T09:00:00Z');

export const hasStrides = ({ isAboutSlowLeak, memory }: Episode): boolean =>
  isAboutSlowLeak === true || memory === 'cache';

/** The operator should ask after five restarts for each replica. A few more may be under way, or go uncounted while it restarts. */
const RESTARTS_OF_A_CACHE = 7;

/** Returns whether the cache of an episode has been restarted so often that this will not end. */
export const isRestartLoop = ({ memory, services }: Episode, restarts: number): boolean =>
  memory === 'cache' && restarts > RESTARTS_OF_A_CACHE * services[0]!.replicas;

/** Finds a service by its name. */
export const serviceOf = ({ services }: Pick<Episode, 'services'>, name: string): Service =>
  services.find((each) => each.name === name)!;

/** A service and all that it calls, directly or not. */
export const withDependencies = (
  episode: Pick<Episode, 'services'>,
  name: string,
): readonly string[] => [
  ...new Set([
    name,
    ...serviceOf(episode, name).calls.flatMap((each) => withDependencies(episode, each)),
  ]),
];

/** The requests a second that a service gets on a good day. */
export const rateOf = (episode: Pick<Episode, 'services'>, name: string): number =>
  episode.services
    .filter(({ calls }) => calls.includes(name))
    .reduce((sum, caller) => sum + rateOf(episode, caller.name), serviceOf(episode, name).rps);

/** Returns whether a service sends spans. */
export const isTraced = ({ telemetry }: Service): boolean => telemetry.startsWith('traces');

/** Returns whether a service is observed through Prometheus. */
export const isScraped = ({ telemetry }: Service): boolean =>
  ['prometheus', 'ingress', 'prom-client', 'cadvisor'].includes(telemetry);

export const workloadKindOf = ({ store, controller }: Service) =>
  (store ?? controller)?.kind ?? 'Deployment';

/** Returns whether the restart of a pod may lose state. */
export const holdsState = ({ store }: Service): boolean =>
  store !== undefined && (store.kind === 'StatefulSet' || store.hasClaim);

export const isPrivileged = ({ controller }: Service): boolean =>
  controller?.kind === 'DaemonSet' && controller.isPrivileged;

export const hasAnalysis = ({ controller }: Service): boolean =>
  controller?.kind === 'Rollout' && controller.analysis !== 'none';

/** Its callers call what it called, and requests from outside go there too. */
export const withoutService = (episode: Episode, name: string): Episode => {
  const gone = episode.services.find((each) => each.name === name)!;
  const services = episode.services
    .filter((each) => each !== gone)
    .map((each) => ({
      ...each,
      rps: each.rps + (gone.calls.includes(each.name) ? gone.rps : 0),
      calls: [...new Set(each.calls.flatMap((callee) => (callee === name ? gone.calls : callee)))],
    }));
  return { ...episode, services };
};
