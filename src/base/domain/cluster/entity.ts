// SPDX-License-Identifier: Apache-2.0
/**
 * References to pods, workloads, containers and Services, and the facts about them that the main thread sends to the
 * analysis worker.
 */
import type { UnixMs } from '../runtime/clock.ts';
import type { HeapCeiling } from './heap-ceiling.ts';

/** A pod. The uid distinguishes it from an earlier pod of the same name. */
export interface PodRef {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

/** The top owner of a pod: what a user wrote (Deployment, StatefulSet), not the ReplicaSet between. */
export interface WorkloadRef {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

/** One container of one pod. */
export interface ContainerRef {
  readonly pod: PodRef;
  /** `null`: the pod has no controlling owner, or its owner could not be resolved. */
  readonly workload: WorkloadRef | null;
  readonly container: string;
}

/** Why a pod is not Ready, as far as the pod's own status says. */
export interface PodTrouble {
  /**
   * - `Unschedulable`: the scheduler has found no node for it, or a scheduling gate holds it back.
   * - `Starting`: it has never been Ready and nothing is wrong yet. A pod whose readiness probe has
   *   never passed stays so; `sinceMs` shows for how long.
   * - `Waiting`: a container cannot start, or has crashed and is not running again.
   * - `NotReady`: it runs, and has lost its readiness or has not regained it after a restart.
   * - `NodeLost`: the node controller has marked it as not Ready. A pod that was not Ready before
   *   its node failed keeps its previous state, because Nodes are not watched.
   */
  readonly state: 'Unschedulable' | 'Starting' | 'Waiting' | 'NotReady' | 'NodeLost';
  /** A short clause that follows "pod NAME is ". It can name images and Secrets of the pod's namespace. */
  readonly text: string;
  /** Since when the pod has not been Ready. */
  readonly sinceMs: UnixMs;
  /** Present while its status says why an image cannot be pulled. */
  readonly isImageMissing?: boolean;
  /** While it is `Starting`: the time that its probes allow from the start of its containers; missing: none. */
  readonly startupMs?: number;
  /** In a crash loop: the kubelet's present delay before the next start. */
  readonly backoffMs?: number;
}

/**
 * What the API server says about one container. Telemetry is checked against these facts. They go to the analysis
 * worker in an {@link ObjectDelta}, and never come back.
 */
export interface ContainerFacts {
  readonly ref: ContainerRef;
  /** `pod-template-hash` or `controller-revision-hash`; empty when the pod has neither. */
  readonly templateHash: string;
  /** Memory limit in bytes as it is in force now; `null`: none is set, so no time to OOM exists. */
  readonly memoryLimitBytes: number | null;
  /** The limit before Homeostat raised it in place; missing if the present limit is not from such a resize. */
  readonly originalLimitBytes?: number;
  /** The container has restarted since that resize, and may have sized its heap by the raised limit. */
  readonly startedWithRoom?: true;
  /** Missing if the manifest declares no heap or cache size below the memory limit. */
  readonly heapCeiling?: HeapCeiling;
  /** What its manifest shows it to keep in shared memory: a database's buffers of a fixed size, or data that can grow. */
  readonly sharedMemory?: 'Buffers' | 'Data';
  /** CPU limit as it is in force now, the container's or else the pod's; missing: none is set. */
  readonly cpuLimitCores?: number;
  readonly restartCount: number;
  /** Start of the running container; `null`: it is not running. */
  readonly startedAtMs: UnixMs | null;
  readonly podCreatedAtMs: UnixMs;
  readonly podReady: boolean;
  /** Missing: the pod is Ready, has ended, or is being deleted on a node that works. */
  readonly podTrouble?: PodTrouble;
  /** The pod is being deleted, or has ended for good. */
  readonly podLeaving?: true;
  /** The time from the pod's creation until it was Ready. Missing if it is not Ready, or if the time is unknown. */
  readonly readyAfterMs?: number;
  /** The pod's termination grace period, if known. */
  readonly graceMs?: number;
  /** Paths of the HTTP probes of all containers of the pod, without queries; missing: it has none. */
  readonly probePaths?: readonly string[];
  /** The total request rate of those probes. */
  readonly probesPerSecond?: number;
  /** The pod has only liveness probes, so it is Ready before it listens. */
  readonly hasOnlyLiveness?: true;
  /** Reason and end of the container's last termination, for example `OOMKilled`; `null`: none. */
  readonly lastTermination: {
    readonly reason: string;
    readonly finishedAtMs: UnixMs;
    /** A signal from outside ended the container, as after a failed liveness probe. */
    readonly isStopped?: boolean;
    /** That signal was SIGKILL. */
    readonly isKilled?: boolean;
    /** The exit code was 255, which Docker gives to every container of a node that was restarted. */
    readonly mayBeOfNode?: boolean;
    /** The exit code is one with which a runtime ends when its heap is full. */
    readonly mayBeOfHeap?: boolean;
    /** How long it had run. */
    readonly ranMs?: number;
  } | null;
}

/** Where a pod runs, as the API server says. */
export interface PodPlacement {
  /** `null`: not scheduled. */
  readonly nodeName: string | null;
  /** Empty for a pod on the host network and for a pod that has ended, because those addresses do not identify it. */
  readonly ips: readonly string[];
}

/** Tells the analysis worker that a pod was created, updated or deleted. */
export type ObjectDelta =
  | {
      readonly kind: 'upsert';
      readonly podUid: string;
      readonly containers: readonly ContainerFacts[];
      /** Missing: not known. */
      readonly placement?: PodPlacement;
      /** The names of its volume claims. */
      readonly claims?: readonly string[];
      /** Labels by which Services select the pod; missing or empty: none selects it. */
      readonly labels?: Readonly<Record<string, string>>;
    }
  | { readonly kind: 'delete'; readonly podUid: string };

/** A Kubernetes Service that selects pods. Services without a selector, or of type ExternalName, are left out. */
export interface ServiceFacts {
  readonly namespace: string;
  readonly name: string;
  /** The `clusterIPs`. Empty for a headless Service, whose name resolves to the pods themselves. */
  readonly ips: readonly string[];
  /** A pod of the namespace with all these labels is behind it; never empty. */
  readonly selector: Readonly<Record<string, string>>;
  /** The numbers or names of the pods' ports that it forwards to; missing: none. */
  readonly targetPorts?: readonly (number | string)[];
  /** Present if none of its ports is for TCP. */
  readonly protocol?: string;
}

export type ServiceName = Pick<ServiceFacts, 'name' | 'namespace'>;

/** One host, path and backend of an Ingress, HTTPRoute or IngressRoute. */
export interface RouteRule {
  /** Empty if the rule matches any host. */
  readonly host: string;
  /** The prefix of all matching paths. */
  readonly path: string;
  /** Empty if the backend is not a Service in the route's namespace. */
  readonly service: string;
  readonly port: string;
  /** The object that has the rule, the rule's position in it, and that of the backend in the rule. */
  readonly of?: {
    readonly kind: 'Ingress' | 'HTTPRoute' | 'IngressRoute';
    readonly name: string;
    readonly rule: number;
    readonly backend: number;
  };
  /** `default`: the `defaultBackend` of an Ingress. `canary`: it takes a part of the requests of another Ingress. */
  readonly role?: 'default' | 'canary';
  /** The TraefikService of the route's namespace that is the backend. */
  readonly traefikService?: string;
  /** What Traefik's metrics call the rule of an IngressRoute, and its backend, before punctuation becomes hyphens. */
  readonly traefikNames?: readonly string[];
}

/** Tells the analysis worker about a changed Service, or replaces all route rules of a namespace. */
export type ServiceDelta =
  | { readonly kind: 'routes'; readonly namespace: string; readonly rules: readonly RouteRule[] }
  | { readonly kind: 'upsert'; readonly service: ServiceFacts }
  | { readonly kind: 'delete'; readonly service: ServiceName };

/** Returns the key of a Service in maps. */
export const serviceKey = ({ namespace, name }: ServiceName): string => `${namespace}/${name}`;

/** Returns the key of a container in maps. `join` makes one flat string, where a template literal would keep its parts. */
export const containerKey = (podUid: string, container: string): string =>
  [podUid, container].join('/');

export type WorkloadName = Pick<WorkloadRef, 'namespace' | 'kind' | 'name'>;

export const workloadKey = ({ namespace, kind, name }: WorkloadName): string =>
  `${namespace}/${kind}/${name}`;
