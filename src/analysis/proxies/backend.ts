// SPDX-License-Identifier: Apache-2.0
/** What the API server says of the pods behind a route, and which failures that explains. */

import type { ContainerFacts, ServiceName, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { CLIENT_CLOSED, isGatewayError } from '../requests/status-codes.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';

/** A proxy learns of a Ready pod within this time. */
const PROPAGATION_MS = 5_000;
/** Besides what its probes allow, a pod gets this long to become Ready. */
const START_MS = 120_000;
/** Without a readiness probe, a pod gets requests before it listens. */
const LISTEN_MS = 45_000;
export const BAD_GATEWAY = 502;
/** A proxy still calls a removed pod for a moment. That is refused, or ends with the timeout for connecting. */
const AFTER_REMOVAL_MS = { refused: 15_000, timedOut: 45_000 } as const;
const GATEWAY_TIMEOUT = 504;

export interface Backend extends ServiceName {
  /** `null`: the Service selects no pods, or those of several workloads. */
  readonly workload: WorkloadRef | null;
  /** Without those that terminate. */
  readonly pods: readonly ContainerFacts[];
  /** When a rollout last removed one; 0: never. */
  readonly replacedMs: UnixMs;
}

export const backendOf = ({ namespace, name }: ServiceName, use: Use): Backend => {
  const [graph, directory] = [use(GraphStore), use(PodDirectory)];
  const workload =
    graph.workloadOfService(namespace, name) ?? graph.workloadOfDeleted(namespace, name);
  const pods = (workload === null ? [] : directory.podsOf(workload))
    .flatMap((uid) => directory.containersOf(uid).slice(0, 1))
    .filter(({ podLeaving }) => podLeaving !== true);
  const replacedMs = use(WorkloadStore).historyOf(workload?.uid ?? '')?.previousServedMs ?? 0;
  return { namespace, name, workload, pods, replacedMs };
};

export const isUnanswered = (status: number): boolean =>
  isGatewayError(status) || status === CLIENT_CLOSED;

/** Whether all pods were still starting, as in a Recreate or a first install. `unavailable` reports a start that fails. */
export const wasStarting = ({ pods }: Pick<Backend, 'pods'>, atMs: UnixMs): boolean =>
  pods.length > 0 &&
  pods.every(({ podReady, podCreatedAtMs, readyAfterMs = 0, podTrouble }) =>
    podReady
      ? atMs - podCreatedAtMs < readyAfterMs + PROPAGATION_MS
      : podTrouble?.state === 'Starting' &&
        atMs - podCreatedAtMs < START_MS + (podTrouble.startupMs ?? 0),
  );

/** @param refusals the proxy's statuses for a failed connection */
export const mayBeOfRemovedPod = (
  { replacedMs }: Backend,
  status: number,
  refusals: readonly number[],
  atMs: UnixMs,
): boolean =>
  status === GATEWAY_TIMEOUT
    ? atMs - replacedMs < AFTER_REMOVAL_MS.timedOut
    : refusals.includes(status) && atMs - replacedMs < AFTER_REMOVAL_MS.refused;

const isYounger = (
  { restartCount, startedAtMs }: ContainerFacts,
  ms: number,
  atMs: UnixMs,
): boolean => restartCount === 0 && atMs - (startedAtMs ?? atMs) < ms;

export const mayNotListenYet = (pod: ContainerFacts, atMs: UnixMs): boolean =>
  isYounger(pod, LISTEN_MS, atMs);

/** Connections that such a pod refuses for longer are failed requests, but do not prove its release bad. */
export const mayStartSlowly = (pod: ContainerFacts, atMs: UnixMs): boolean =>
  (pod.probePaths === undefined || pod.hasOnlyLiveness === true) && isYounger(pod, START_MS, atMs);

/** Whether its pods are Ready and not new, so that nothing explains why the proxy gets no response. */
export const isSteady = ({ pods }: Backend, nowMs: UnixMs): boolean =>
  pods.length > 0 &&
  pods.every(({ podReady, startedAtMs }) => podReady && nowMs - (startedAtMs ?? 0) > LISTEN_MS);
