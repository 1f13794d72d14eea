// SPDX-License-Identifier: Apache-2.0
/** The types of autoscaling: the demand on a workload, and the object that controls its number of replicas. */

import type { ApiRequest } from '../cluster/cluster.ts';
import { FLOOR, HELD } from '../cluster/marks.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { Course } from '../telemetry/polled.ts';

/** The time between two measurements of demand. */
export const DEMAND_STEP_MS = 10_000;

/** Another workload that has an open Incident. */
export interface TroubledWorkload {
  /** The workload's name, as far as the querying namespace may see it. */
  readonly text: string;
  readonly namespace: string;
  readonly podUids: readonly string[];
}

/** The query for the demand on a workload. `goal` says which requests count as slow. */
export interface DemandQuestion {
  /** Stays the same for all queries of one policy about one workload. */
  readonly key: string;
  readonly podUids: readonly string[];
  readonly goal: { readonly seconds: number; readonly percentile: number };
  /** Namespace of the pods. */
  readonly namespace: string;
  readonly troubled: readonly TroubledWorkload[];
  readonly nowMs: UnixMs;
  /** The length of the {@link QueueSample}. Missing if none is needed. */
  readonly queueSeconds?: number;
}

/** Sums over the requests that ended in a period, without probes and streams. */
export interface EndedRequests {
  readonly served: number;
  readonly failed: number;
  /** The total duration of the served requests, including their time in queues. */
  readonly seconds: number;
  /** The total duration of their calls to other services and databases. */
  readonly callSeconds: number;
}

/** Two consecutive periods of `seconds` each: the newest that every pod has reported, and the one before it. */
export interface QueueSample {
  readonly newest: EndedRequests;
  readonly previous: EndedRequests;
  readonly seconds: number;
  /** How long it can take until a finished request is reported. */
  readonly delaySeconds: number;
  /** How many requests each reported one stands for, because of sampling. */
  readonly weight: number;
  /** The sum of all pods' gauges of active requests. `null` if they are not sent, or arrive too late. */
  readonly active: number | null;
  /** Those gauges come from proxies, which also count the requests that wait for the application. */
  readonly isProxied: boolean;
  /** The most requests that one pod had in progress, on average, in both periods. */
  readonly busiest: number;
  /** The requests as callers in the namespace, or a trusted ingress, report them; `null`: none does. */
  readonly callers: Pick<QueueSample, 'newest' | 'previous' | 'seconds' | 'delaySeconds'> | null;
}

/** What a workload served in the newest step that is fully reported. */
export interface DemandFigure {
  /** The end of that step. */
  readonly atMs: UnixMs;
  readonly source: 'spans' | 'metrics';
  readonly perSecond: number;
  /** Mean duration, waiting included; `null`: not known. */
  readonly meanSeconds: number | null;
  readonly errorShare: number;
  /** The goal for latency was missed. */
  readonly isSlow: boolean;
  /** Why there may have been more requests than were counted, in a clause. `null` if all were counted. */
  readonly doubt: string | null;
  /** A {@link TroubledWorkload} that this workload calls, or `null`. */
  readonly troubledCallee: string | null;
  /** Requests a second in the last day, for a short time after they were read from Prometheus. */
  readonly lastDay?: Course;
  /** Present only if the query has `queueSeconds`. */
  readonly queue?: QueueSample;
  /** Also only with `queueSeconds`: the uids of the Ready pods that report nothing, if they alone cause the `doubt`. */
  readonly silentPods?: readonly string[];
}

/** The value of the annotation {@link FLOOR} on an autoscaler whose minimum we have raised. */
export interface Floor {
  /** Name of the ReplicaHold. */
  readonly hold: string;
  /** The previous minimum, or `null` if the field was not set. */
  readonly before: number | null;
  readonly value: number;
  readonly until: string;
}

/** An entry of `metadata.managedFields`, without its fields. */
export type FieldManager = Readonly<Record<'manager' | 'operation' | 'apiVersion', string>>;

/** The setting of an autoscaler that stops all scaling, or one direction; `null`: none does. */
export type ScalerPauses = Readonly<Record<'all' | 'up' | 'down', string | null>>;

/** A GitOps tool that has applied the field that controls the replicas. */
export interface GitClaim {
  readonly tool: 'Argo CD' | 'Flux' | 'Config Sync';
  /** False if the value is a default of the API server, or our own. The manifest in Git may then omit the field. */
  readonly isCertain: boolean;
  /** `apiVersion`, `kind` and `metadata` of the object, by which its application is found. */
  readonly object: unknown;
}

/** The object whose field controls the replicas: an autoscaler if there is one, otherwise the workload itself. */
export interface ReplicaOwner {
  /** The kind and name, for messages. */
  readonly text: string;
  readonly place: Pick<
    ApiRequest,
    'group' | 'version' | 'resource' | 'namespace' | 'name' | 'subresource'
  >;
  readonly uid: string;
  readonly resourceVersion: string;
  /** The name of the field under `spec`, its value, and whether that value is set or only the default. */
  readonly field: string;
  readonly value: number;
  readonly isSet: boolean;
  /** The autoscaler's bounds as its users set them, without our raised minimum. `null` if there is no autoscaler. */
  readonly bounds: { readonly min: number; readonly max: number } | null;
  readonly floor: Floor | null;
  /** Who wrote the field last; empty: not known. */
  readonly manager: string;
  /** How the present value was deployed; `null`: by an edit, a controller, a GitOps tool, or us. */
  readonly deployed: 'ServerSide' | 'ClientSide' | null;
  /** The manager that gets the field back after our write, or `null` for none. Missing if that is impossible or not tracked. */
  readonly previous?: FieldManager | null;
  /** True if our write through `/scale` has made us the field's manager on an object that is applied server-side. */
  readonly mayConflict: boolean;
  /** The tool that would undo our write or be broken by it, so that we only give advice. `null` if there is none. */
  readonly managedBy: string | null;
  /** `null` if no GitOps tool has applied the field, or if something else already keeps us from writing it. */
  readonly git: GitClaim | null;
  readonly pauses: ScalerPauses;
  /** The downscaler that has lowered the field and will restore it, or `null` if none is known. */
  readonly downtime: string | null;
  /** For an autoscaler: the minimum that a downscaler will restore, if it has saved our raised minimum. */
  readonly saved?: number;
  /** True if KEDA scales the workload to zero while it is idle, whatever the minimum. */
  readonly idlesAtZero: boolean;
  /** The label or annotation that forbids changes to the object, or `null`. */
  readonly protectedBy: string | null;
}

const escapeJsonPointer = (key: string): string => key.replaceAll('/', '~1');

/** Builds the command that undoes our change when the operator is not running. It fails if somebody else has set the value since. */
export const undoCommand = (
  { place, field }: Pick<ReplicaOwner, 'place' | 'field'>,
  { before, value }: Readonly<Record<'before' | 'value', number>>,
): string => {
  const { resource, group, name, namespace, subresource } = place;
  // A ReplicaHold may name any text as its kind, and a user will paste this command into a shell.
  const type = (group === '' ? resource : `${resource}.${group}`).replaceAll(/[^a-z0-9.-]/g, '');
  const object = `${type} ${name} -n ${namespace}`;
  if (subresource === 'scale')
    return `kubectl scale ${object} --current-replicas=${value} --replicas=${before}`;
  const operations = [
    { op: 'test', path: `/spec/${field}`, value },
    { op: 'replace', path: `/spec/${field}`, value: before },
    { op: 'remove', path: `/metadata/annotations/${escapeJsonPointer(FLOOR)}` },
    { op: 'remove', path: `/metadata/labels/${escapeJsonPointer(HELD)}` },
  ];
  return `kubectl patch ${object} --type=json -p '${JSON.stringify(operations)}'`;
};

/** The start of a ReplicaHold, which is counted against the budgets for scaling. */
export interface Charge {
  /** Unique in its namespace. */
  readonly id: string;
  readonly policyUid: string;
  readonly workloadUid: string;
  readonly atMs: UnixMs;
}
