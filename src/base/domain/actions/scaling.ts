// SPDX-License-Identifier: Apache-2.0
/** The words of autoscaling: what is demanded of a workload, and who owns its replicas. */

import type { ApiRequest } from '../cluster/cluster.ts';
import { FLOOR, HELD } from '../cluster/marks.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { Course } from '../telemetry/polled.ts';

/** Time between two figures of demand. */
export const DEMAND_STEP_MS = 10_000;

/** Another workload that has an open Incident. */
export interface TroubledWorkload {
  /** How the namespace that asks may see it named. */
  readonly text: string;
  readonly namespace: string;
  readonly podUids: readonly string[];
}

/** Whose requests are asked for, and what counts as slow. */
export interface DemandQuestion {
  /** The same each time one policy asks about one workload. */
  readonly key: string;
  readonly podUids: readonly string[];
  readonly goal: { readonly seconds: number; readonly percentile: number };
  /** Namespace of the pods. */
  readonly namespace: string;
  readonly troubled: readonly TroubledWorkload[];
  readonly nowMs: UnixMs;
  /** Length of the {@link QueueSample}. Missing: none is needed. */
  readonly queueSeconds?: number;
}

/** Sums over the requests that ended in some seconds, without probes and streams. */
export interface EndedRequests {
  readonly served: number;
  readonly failed: number;
  /** Durations of those that were served, waiting included. */
  readonly seconds: number;
  /** Durations of the calls to other services and databases. */
  readonly callSeconds: number;
}

/** The last seconds that each pod has reported, and as many before them. */
export interface QueueSample {
  readonly newest: EndedRequests;
  readonly previous: EndedRequests;
  readonly seconds: number;
  /** How long it can take until a finished request is reported. */
  readonly delaySeconds: number;
  /** Requests represented by each one reported. */
  readonly weight: number;
  /** The gauges of active requests of all pods; `null`: not sent, or too late. */
  readonly active: number | null;
  /** They are those of proxies, which also count the requests that wait for the application. */
  readonly isProxied: boolean;
  /** The most requests that one pod had in progress, on average, in both periods. */
  readonly busiest: number;
  /** The requests as callers in the namespace, or a trusted ingress, report them; `null`: none does. */
  readonly callers: Pick<QueueSample, 'newest' | 'previous' | 'seconds' | 'delaySeconds'> | null;
}

/** What a workload served in the newest step that is fully reported. */
export interface DemandFigure {
  /** End of that step. */
  readonly atMs: UnixMs;
  readonly source: 'spans' | 'metrics';
  readonly perSecond: number;
  /** Mean duration, waiting included; `null`: not known. */
  readonly meanSeconds: number | null;
  readonly errorShare: number;
  /** The goal for latency was missed. */
  readonly isSlow: boolean;
  /** Why there may have been more requests, in a clause; `null`: all are counted. */
  readonly doubt: string | null;
  /** The troubled workload that it calls; `null`: none. */
  readonly troubledCallee: string | null;
  /** Requests a second in the last day, for a short time after they were read from Prometheus. */
  readonly lastDay?: Course;
  /** Only where the question asks for the queue. */
  readonly queue?: QueueSample;
  /** Likewise: the uids of the Ready pods that report nothing, if they are the only reason for `doubt`. */
  readonly silentPods?: readonly string[];
}

/** What stands on an autoscaler whose minimum we have raised. */
export interface Floor {
  /** Name of the ReplicaHold. */
  readonly hold: string;
  /** `null`: the field was not set. */
  readonly before: number | null;
  readonly value: number;
  readonly until: string;
}

/** An entry of `metadata.managedFields`, without its fields. */
export type FieldManager = Readonly<Record<'manager' | 'operation' | 'apiVersion', string>>;

/** The setting of an autoscaler that stops all scaling, or one direction; `null`: none does. */
export type ScalerPauses = Readonly<Record<'all' | 'up' | 'down', string | null>>;

/** A GitOps tool that has sent the field. */
export interface GitClaim {
  readonly tool: 'Argo CD' | 'Flux' | 'Config Sync';
  /** False: the value is a default of the API server, or our own, so Git may well leave the field out. */
  readonly isCertain: boolean;
  /** `apiVersion`, `kind` and `metadata` of the object, by which its application is found. */
  readonly object: unknown;
}

/** The object whose field decides the replicas: an autoscaler, else the workload itself. */
export interface ReplicaOwner {
  /** Kind and name, for people. */
  readonly text: string;
  readonly place: Pick<
    ApiRequest,
    'group' | 'version' | 'resource' | 'namespace' | 'name' | 'subresource'
  >;
  readonly uid: string;
  readonly resourceVersion: string;
  /** The field below `spec`, what it says, and whether that is written there or a default. */
  readonly field: string;
  readonly value: number;
  readonly isSet: boolean;
  /** Bounds of an autoscaler as its owners set them, without our floor; `null`: it is the workload itself. */
  readonly bounds: { readonly min: number; readonly max: number } | null;
  readonly floor: Floor | null;
  /** Who wrote the field last; empty: not known. */
  readonly manager: string;
  /** How the present value was deployed; `null`: by an edit, a controller, a GitOps tool, or us. */
  readonly deployed: 'ServerSide' | 'ClientSide' | null;
  /** Who gets the field back after our write; `null`: nobody. Missing: it cannot be handed back, or is not tracked. */
  readonly previous?: FieldManager | null;
  /** True: our write through `/scale` has made us the field's manager on an object that is applied server-side. */
  readonly mayConflict: boolean;
  /** Who would undo a write of ours, or be broken by it, so that we only advise; `null`: nobody. */
  readonly managedBy: string | null;
  /** `null`: no such tool has sent the field, or somebody else keeps us from writing it anyway. */
  readonly git: GitClaim | null;
  readonly pauses: ScalerPauses;
  /** The tool that has lowered the field and will restore it; `null`: none is known to. */
  readonly downtime: string | null;
  /** Of an autoscaler: the minimum that a downscaler will restore, if it has saved our floor. */
  readonly saved?: number;
  /** True: KEDA takes the workload to zero while it is idle, whatever the minimum. */
  readonly idlesAtZero: boolean;
  /** The mark that keeps us off it; `null`: none. */
  readonly protectedBy: string | null;
}

const pointer = (key: string): string => key.replaceAll('/', '~1');

/** Builds the command that undoes our change without an operator. It fails if somebody else has set the value since. */
export const undoCommand = (
  { place, field }: Pick<ReplicaOwner, 'place' | 'field'>,
  { before, value }: Readonly<Record<'before' | 'value', number>>,
): string => {
  const { resource, group, name, namespace, subresource } = place;
  // A ReplicaHold may name any text as its kind, and this goes into somebody's shell.
  const type = (group === '' ? resource : `${resource}.${group}`).replaceAll(/[^a-z0-9.-]/g, '');
  const object = `${type} ${name} -n ${namespace}`;
  if (subresource === 'scale')
    return `kubectl scale ${object} --current-replicas=${value} --replicas=${before}`;
  const operations = [
    { op: 'test', path: `/spec/${field}`, value },
    { op: 'replace', path: `/spec/${field}`, value: before },
    { op: 'remove', path: `/metadata/annotations/${pointer(FLOOR)}` },
    { op: 'remove', path: `/metadata/labels/${pointer(HELD)}` },
  ];
  return `kubectl patch ${object} --type=json -p '${JSON.stringify(operations)}'`;
};

/** The beginning of a hold, as budgets count it. */
export interface Charge {
  /** Unique in its namespace. */
  readonly id: string;
  readonly policyUid: string;
  readonly workloadUid: string;
  readonly atMs: UnixMs;
}
