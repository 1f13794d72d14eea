// SPDX-License-Identifier: Apache-2.0
/** How soon leaks among ten thousand pods are acted on. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ourObjects } from '../../rig/operator/objects.ts';
import type { Row } from '../ingest/rows.ts';
import { appOf, type Crowd, type CrowdPolicy } from './crowd.ts';
import { type MemoryFigures, SLOT_MS } from './memory-figures.ts';
import type { World } from './world.ts';

/** Fast enough to be watched, and with room for all. */
const EAGER = {
  triggers: [{ name: 'leak', memoryLeak: { horizon: '60s', resolution: '1s' } }],
  safety: {
    budgets: [{ name: 'all', scope: 'Policy', max: 1_000, window: '1h' }],
    maxConcurrent: 100,
  },
} as const;

/** The policy of a workload: a short one, as people write them. */
export const shortPolicy: CrowdPolicy = (resourceName) => ({
  mode: 'Auto',
  targets: [{ name: 'app', kind: 'Deployment', resourceName }],
  triggers: [{ name: 'leak', memoryLeak: {} }],
  actions: [{ name: 'restart', restart: {} }],
});

/** Leaks that begin one after the other, each in a workload of its own. */
interface Wave {
  /** What its figures are called. */
  readonly id: string;
  /** Number of its first workload. */
  readonly first: number;
  readonly leaks: number;
  readonly apartMs: number;
  readonly isJudged: boolean;
}

/** By part of the bench. The storm takes all of two cores that operator and API server share: it tells of the machine. */
export const WAVES: Readonly<Record<string, Wave>> = {
  leaks: { id: 'evidence-to-call', first: 0, leaks: 50, apartMs: 2_000, isJudged: true },
  storm: { id: 'storm-evidence-to-call', first: 50, leaks: 100, apartMs: 500, isJudged: false },
};

const PATIENCE_MS = 180_000;
/** The records have the times, so nothing is lost by asking seldom; each list keeps the API server from the operator. */
const LOOK_MS = 5_000;

interface SeenRecord {
  readonly spec: {
    readonly cause: { readonly observedAt: string };
    readonly policyRef: { readonly name: string };
  };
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
  { crowd, figures, wave }: { crowd: Crowd; figures: MemoryFigures; wave: Wave },
  setting: {
    print: (line: string) => void;
    progress: (text: string) => void;
    add: (row: Row) => void;
  },
): Promise<void> => {
  const { print, progress, add } = setting;
  const { id, first, leaks, apartMs, isJudged } = wave;
  print(
    `scale.${id}: ${leaks} leaks, one every ${apartMs / 1_000} s; ${isJudged ? 'judged' : 'shown, not judged'}`,
  );
  const ours = `/apis/homeostat.dev/v1alpha1/namespaces/${crowd.namespace}`;
  const edit = async (name: string, spec: object): Promise<void> => {
    const how = { contentType: 'application/merge-patch+json' };
    const { status, body } = await cluster.request(
      'PATCH',
      `${ours}/healingpolicies/${name}`,
      { spec },
      how,
    );
    if (status !== 200) throw new Error(`policy ${name}: ${JSON.stringify(body)}`);
  };
  const names = Array.from({ length: leaks }, (_, index) => appOf(first + index));
  const beganAtMs = Date.now();
  for (const [index, name] of names.entries()) {
    // Analyses begin with the edit: over a wave they meet the newest figure at every age.
    const dueAtMs = beganAtMs + index * (apartMs + SLOT_MS / leaks);
    await sleep(Math.max(0, dueAtMs - Date.now()));
    await edit(name, EAGER);
    figures.leak(crowd.pods.findIndex((pod) => pod.workload === first + index));
  }
  const path = `${ours}/healingactions`;
  let times: readonly number[] = [];
  let told = 0;
  await cluster
    .waitFor(
      `${leaks} leaks are acted on`,
      async () => {
        await sleep(LOOK_MS);
        const { body } = await cluster.request<{ items?: readonly SeenRecord[] }>('GET', path);
        times = (body.items ?? []).flatMap(({ spec, status }) =>
          status?.actedAt === undefined || !names.includes(spec.policyRef.name)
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
  add({ ...row, id: `scale.${id}-p50`, value: quantileOf(times, 0.5), goal: isJudged ? 1 : null });
  add({ ...row, id: `scale.${id}-p99`, value: quantileOf(times, 0.99), goal: isJudged ? 3 : null });
  figures.endLeaks();
  for (const name of names) await edit(name, shortPolicy(name));
};
