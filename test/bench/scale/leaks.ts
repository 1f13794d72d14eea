// SPDX-License-Identifier: Apache-2.0
/** How soon leaks among ten thousand pods are acted on. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ourObjects } from '../../rig/operator/objects.ts';
import type { Row } from '../ingest/rows.ts';
import type { Crowd, CrowdPolicy } from './crowd.ts';
import type { MemoryFigures } from './memory-figures.ts';
import type { World } from './world.ts';

/** Fast enough to be watched, and with room for all. */
const EAGER = {
  triggers: [{ name: 'leak', memoryLeak: { horizon: '60s', resolution: '1s' } }],
  safety: {
    budgets: [{ name: 'all', scope: 'Policy', max: 1_000, window: '1h' }],
    maxConcurrent: 100,
  },
} as const;

/** Gives the policies of a crowd: short ones as people write them, but for the first few, whose pods will leak. */
export const policiesFor =
  (leaks: number): CrowdPolicy =>
  (resourceName, index) => ({
    mode: 'Auto',
    targets: [{ name: 'app', kind: 'Deployment', resourceName }],
    triggers: [{ name: 'leak', memoryLeak: {} }],
    actions: [{ name: 'restart', restart: {} }],
    ...(index < leaks ? EAGER : {}),
  });

/** Time between the beginnings of two leaks. */
const APART_MS = 500;
const PATIENCE_MS = 180_000;
/** The records have the times, so nothing is lost by asking seldom; each list keeps the API server from the operator. */
const LOOK_MS = 5_000;

interface SeenRecord {
  readonly spec: { readonly cause: { readonly observedAt: string } };
  readonly status?: { readonly actedAt?: string };
}

/** What became of the leaks that were found, for whoever wonders why the others were not acted on. */
const reasons = async (cluster: World['cluster'], namespace: string): Promise<string> => {
  const incidents = await ourObjects(cluster, 'incidents', namespace);
  const counts = Map.groupBy(incidents, ({ status }) => status?.reason);
  return (
    [...counts]
      .map(([reason, all]) => `${all.length} x ${reason}: ${all[0]?.status?.message}`)
      .join('\n') || 'none found'
  );
};

/** The smallest value that at least this share of all does not exceed. */
const quantileOf = (values: readonly number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1] ?? Number.NaN;

/**
 * Lets one pod of each of several policies leak. The time is that from the sample that made the evidence fire
 * to the call that acts, as the records have it.
 */
export const decisionTimes = async (
  { cluster }: World,
  { crowd, figures, leaks }: { crowd: Crowd; figures: MemoryFigures; leaks: number },
  setting: { progress: (text: string) => void; add: (row: Row) => void },
): Promise<void> => {
  const { progress, add } = setting;
  progress(`${leaks} pods leak, one after the other`);
  for (let workload = 0; workload < leaks; workload += 1) {
    figures.leak(crowd.pods.findIndex((pod) => pod.workload === workload));
    await sleep(APART_MS);
  }
  const path = `/apis/homeostat.dev/v1alpha1/namespaces/${crowd.namespace}/healingactions`;
  let times: readonly number[] = [];
  let told = 0;
  await cluster
    .waitFor(
      `${leaks} leaks are acted on`,
      async () => {
        await sleep(LOOK_MS);
        const { body } = await cluster.request<{ items?: readonly SeenRecord[] }>('GET', path);
        times = (body.items ?? []).flatMap(({ spec, status }) =>
          status?.actedAt === undefined
            ? []
            : [(Date.parse(status.actedAt) - Date.parse(spec.cause.observedAt)) / 1_000],
        );
        if (times.length > told) progress(`${times.length} of ${leaks} are acted on`);
        told = times.length;
        return times.length >= leaks;
      },
      PATIENCE_MS,
    )
    .catch(async () => {
      const why = await reasons(cluster, crowd.namespace);
      progress(`only ${times.length} of ${leaks} were acted on in time:\n${why}`);
    });
  // One that was never acted on counts as the longest wait.
  times = Array.from({ length: leaks }, (_, index) => times[index] ?? PATIENCE_MS / 1_000);
  const row = { unit: 's', better: 'lower' } as const;
  add({ ...row, id: 'scale.evidence-to-call-p50', value: quantileOf(times, 0.5), goal: 1 });
  add({ ...row, id: 'scale.evidence-to-call-p99', value: quantileOf(times, 0.99), goal: 3 });
};
