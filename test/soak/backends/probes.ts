// SPDX-License-Identifier: Apache-2.0
/** The probes that the modelled kubelet does not know to fail, and its Events about them. */
import { type Json, timestamp } from '../cluster/objects.ts';
import { withDependencies } from '../episode.ts';
import type { Pod, World } from '../world/world.ts';

const EVENTS = { group: '', resource: 'events' } as const;
const RESULTS = {
  hang: 'Get "http://10.0.0.1:8080/healthz": context deadline exceeded',
  errors: 'HTTP probe failed with statuscode: 503',
} as const;

type Result = keyof typeof RESULTS;

/** A probe only reads, so it passes a fault that fails half of the requests. */
const faultOf = (world: World, pod: Pod): Result | undefined => {
  if (pod.process!.frozenMs < Infinity) return 'hang';
  const { kind } =
    [pod.program.defect, ...world.serviceOf(pod).defects].find(
      (each) => each?.size === 1 && each.isIn?.(pod) !== false,
    ) ?? {};
  return kind && (kind === 'hang' ? kind : 'errors');
};

const resultOf = (world: World, pod: Pod): Result | undefined => {
  const { spec } = world.serviceOf(pod);
  if (!spec.probesBackend) return pod.process!.frozenMs < Infinity ? 'hang' : undefined;
  const ofBackends = withDependencies(world.episode, spec.name)
    .slice(1)
    .map((name) => {
      const serving = world.cluster.podsOf(name).filter((each) => each.isEndpoint && each.process);
      const faults = serving.map((each) => faultOf(world, each));
      return serving.length === 0 ? 'errors' : faults.every(Boolean) ? faults[0] : undefined;
    });
  return faultOf(world, pod) ?? ofBackends.find(Boolean);
};

const report = ({ cluster, clock }: World, pod: Pod, reason: string, message: string): void => {
  const { name, namespace = '', uid } = pod.object.metadata;
  const metadata = { namespace, name: `${name}.${message.slice(0, 4).toLowerCase()}` };
  const lastTimestamp = timestamp(clock.wallMs());
  if (cluster.server.find(EVENTS, metadata))
    cluster.server.update(EVENTS, metadata, (each) =>
      Object.assign(each, { lastTimestamp, message }),
    );
  else
    cluster.server.put(EVENTS, {
      metadata,
      type: 'Warning',
      reason,
      message,
      involvedObject: { kind: 'Pod', name, uid, fieldPath: 'spec.containers{app}' },
      lastTimestamp,
    } as Json);
};

const reportFailure = (world: World, pod: Pod, result: Result, forMs: number): void => {
  const { probes } = world.serviceOf(pod).spec;
  if (probes === 'none') return;
  if (pod.process!.isHeldAtStart) {
    report(world, pod, 'Unhealthy', `Startup probe failed: ${RESULTS[result]}`);
    return;
  }
  report(world, pod, 'Unhealthy', `Readiness probe failed: ${RESULTS[result]}`);
  if (probes !== 'all') return;
  report(world, pod, 'Unhealthy', `Liveness probe failed: ${RESULTS[result]}`);
  if (forMs > 25_000)
    report(world, pod, 'Killing', 'Container app failed liveness probe, will be restarted');
};

const probePod = (world: World, pod: Pod, nowMs: number): void => {
  const { process } = pod;
  if (process === null || nowMs < process.listensMs) return;
  const { spec } = world.serviceOf(pod);
  // The kernel accepts the connections of a TCP probe for a frozen process.
  const result = spec.role === 'backend' ? undefined : resultOf(world, pod);
  process.failsProbesMs = result ? Math.min(process.failsProbesMs ?? Infinity, nowMs) : Infinity;
  if (spec.awaitsBackend)
    process.isHeldAtStart = result !== undefined && process.isHeldAtStart !== false;
  if (result && world.nowS % 5 === 0)
    reportFailure(world, pod, result, nowMs - process.failsProbesMs);
};

export const runProbes = (world: World): void => {
  if (!world.episode.isAboutBackends) return;
  const nowMs = world.clock.wallMs();
  for (const pod of world.cluster.pods.values()) probePod(world, pod, nowMs);
};
