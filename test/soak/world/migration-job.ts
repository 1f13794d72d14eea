// SPDX-License-Identifier: Apache-2.0
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { ownedBy, setCondition, timestamp } from '../cluster/objects.ts';
import { NAMESPACE } from '../episode.ts';
import { JOBS } from './batch.ts';
import type { World } from './world.ts';

/** Runs a Job with the image of a service's newest release. It succeeds, whatever happens to its node, and a hook is then deleted. */
export const runMigrationJob = (
  world: World,
  service: string,
  image: string,
  seconds: number,
  { isHook = false } = {},
): void => {
  const {
    cluster: { server },
    clock,
  } = world;
  const name = `${service}-migrate-${world.live(service).version}`;
  const metadata = { name, namespace: NAMESPACE, labels: { 'batch.kubernetes.io/job-name': name } };
  const spec = { restartPolicy: 'Never', containers: [{ name: 'migrate', image }] };
  const startTime = timestamp(clock.wallMs());
  const job = server.put(JOBS, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { ...metadata, ...(isHook && { annotations: { 'helm.sh/hook': 'post-upgrade' } }) },
    spec: { template: { spec } },
    status: { startTime, active: 1 },
  });
  const pod = server.put(PODS, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...metadata, name: `${name}-x7k2p`, ownerReferences: ownedBy(job) },
    spec: { ...spec, nodeName: 'node-0' },
    status: {
      startTime,
      phase: 'Running',
      conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: startTime }],
    },
  });
  world.at(world.nowS + seconds, () => {
    const nowMs = clock.wallMs();
    server.update(PODS, pod.metadata, (next) => {
      next.status.phase = 'Succeeded';
      setCondition(next, { type: 'Ready', status: 'False', reason: 'PodCompleted' }, nowMs);
    });
    server.update(JOBS, metadata, (next) => {
      next.status = { startTime, completionTime: timestamp(nowMs), succeeded: 1 };
      setCondition(next, { type: 'Complete', status: 'True' }, nowMs);
    });
    if (!isHook) return;
    server.remove(PODS, pod.metadata);
    server.remove(JOBS, metadata);
  });
};
