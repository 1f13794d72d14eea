// SPDX-License-Identifier: Apache-2.0
// The HPA that `simulate` and the bench compare us with, beside the running kube-controller-manager: both get
// the same pods, metrics and times, and must set the same replicas at every sync.
//
// The test serves metrics.k8s.io, so it knows when the controller decides: after an answer, and before the
// next question. Answers are given on a beat, and every window ends half-way between two beats. Where a busy
// machine takes longer than that half, the time is not known, and a new HPA takes over.
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Hpa, type HpaPod, type HpaSpec } from '../../../src/offline/simulate/scaling/hpa.ts';
import type { Pace } from '../../../src/theory/control/pace.ts';
import { ofLength } from '../../length.ts';
import { PATIENCE_MS } from '../../patience.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type PodMetrics, registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { apply, webDeployment } from '../../rig/operator/objects.ts';
import { seededRandom } from '../../rig/seeded-random.ts';

/** The long form outlasts the five minutes for which an HPA without `behavior` does not go down. */
const SYNCS = ofLength(10, 220);
const BEAT_MS = 1_600;
const NAMESPACE = 'default';
const REQUEST_MILLI_CPU = 100;
const TARGET = 70;

const pace = (window: number, selectPolicy: Pace['selectPolicy'], periodSeconds: number): Pace => ({
  stabilizationWindowSeconds: window,
  selectPolicy,
  policies: [
    { type: 'Pods', value: 2, periodSeconds },
    { type: 'Percent', value: 50, periodSeconds },
  ],
});
const PLAIN: HpaSpec = { minReplicas: 2, maxReplicas: 12, targetUtilization: TARGET };
const SPECS: readonly HpaSpec[] = [
  PLAIN,
  { ...PLAIN, behavior: { scaleUp: pace(0, 'Max', 4), scaleDown: pace(4, 'Max', 4) } },
  { ...PLAIN, behavior: { scaleUp: pace(4, 'Min', 4), scaleDown: pace(0, 'Min', 4) } },
  { ...PLAIN, behavior: { scaleUp: pace(0, 'Min', 4), scaleDown: pace(0, 'Max', 12) } },
];

type Reply = (metrics: readonly PodMetrics[]) => void;

let cluster: ControlPlane;
/** Has an event of the name of an HPA when the controller waits for its metrics. */
const questions = new EventEmitter();

const question = async (name: string): Promise<Reply> =>
  (await once(questions, name, { signal: AbortSignal.timeout(PATIENCE_MS) }))[0];

beforeAll(async () => {
  const extraArgs = {
    'kube-controller-manager': ['--horizontal-pod-autoscaler-sync-period=100ms'],
  };
  cluster = await startControlPlane({ name: 'hpa', kwok: true, extraArgs });
  await cluster.addKwokNodes(1);
  await registerMetricsApi(
    cluster,
    (target) =>
      new Promise((reply) => {
        if (!questions.emit(/app%3D([\w-]+)/.exec(target)?.[1] ?? '', reply)) reply([]);
      }),
  );
});
afterAll(() => cluster?.stop());

const create = (name: string, { targetUtilization, ...spec }: HpaSpec): Promise<void> => {
  const deployment = webDeployment(NAMESPACE, name);
  for (const { resources } of deployment.spec.template.spec.containers) {
    Object.assign(resources, { requests: { cpu: `${REQUEST_MILLI_CPU}m` } });
  }
  const { apiVersion, kind, metadata } = deployment;
  const target = { type: 'Utilization', averageUtilization: targetUtilization };
  const metrics = [{ type: 'Resource', resource: { name: 'cpu', target } }];
  return apply(cluster, [
    deployment,
    {
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata,
      spec: { ...spec, metrics, scaleTargetRef: { apiVersion, kind, name } },
    },
  ]);
};

interface SeenPod {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
  readonly status: {
    readonly startTime: string;
    readonly conditions: readonly { readonly type: string; readonly lastTransitionTime: string }[];
  };
}

/** The status of a Deployment comes from the cache of pods that the HPA reads too. */
const settledPods = async (name: string): Promise<readonly SeenPod[]> => {
  await cluster.waitFor(`the pods of ${name} are Ready`, async () => {
    const { body } = await cluster.request<{
      spec: { replicas: number };
      status: { replicas?: number; readyReplicas?: number };
    }>('GET', `/apis/apps/v1/namespaces/${NAMESPACE}/deployments/${name}`);
    const { spec, status } = body;
    return status.replicas === spec.replicas && status.readyReplicas === spec.replicas;
  });
  const path = `/api/v1/namespaces/${NAMESPACE}/pods?labelSelector=app=${name}`;
  const { body } = await cluster.request<{ items: readonly SeenPod[] }>('GET', path);
  return body.items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
};

type NamedPod = HpaPod & { readonly name: string };

/** A pod that has just become Ready has a figure that does not count yet. @param milliCpu `null`: no figure */
const measured = (
  { metadata, status }: SeenPod,
  milliCpu: number | null,
  now: number,
): NamedPod => {
  const ready = status.conditions.find(({ type }) => type === 'Ready');
  return {
    name: metadata.name,
    phase: 'Running',
    isReady: true,
    requestMilliCpu: REQUEST_MILLI_CPU,
    startedAt: Date.parse(status.startTime) / 1_000,
    readyChangedAt: Date.parse(ready?.lastTransitionTime ?? '') / 1_000,
    sample: milliCpu === null ? null : { milliCpu, at: Math.floor(now), windowSeconds: 2 },
  };
};

const metricsOf = (app: string, { name, sample }: NamedPod): readonly PodMetrics[] => {
  if (sample === null) return [];
  const { at, windowSeconds, milliCpu } = sample;
  const containers = [{ name: 'web', cpuNanocores: 1e6 * milliCpu, memoryBytes: 0 }];
  const times = { timestampMs: 1_000 * at, windowSeconds };
  return [{ namespace: NAMESPACE, name, labels: { app }, containers, ...times }];
};

/** Waves of five syncs above the target and four below; only one where a second would keep the replicas up. */
const drawUse = (sync: number, { behavior }: HpaSpec, random: () => number): number | null => {
  if (random() < 0.1) return null;
  const isHigh = (behavior === undefined ? sync : sync % 9) < 5;
  return Math.round(isHigh ? 60 + 140 * random() : 60 * random());
};

type Sync = Readonly<Record<'before' | 'real' | 'simulated', number>>;

/** Adds the syncs of one HPA, until there are enough or the time of one is not known. */
const follow = async (name: string, spec: HpaSpec, syncs: Sync[], random: () => number) => {
  const hpa = new Hpa();
  let [reply] = await Promise.all([question(name), create(name, spec)]);
  let seen = await settledPods(name);
  const firstMs = Date.now();
  for (let sync = 0; syncs.length < SYNCS; sync += 1) {
    // The controller has noted the first replicas at a time of its own: pods that count, at the target, note them anew.
    const beatMs = firstMs + BEAT_MS * Math.max(2, Math.ceil((Date.now() - firstMs) / BEAT_MS));
    const now = beatMs / 1_000;
    const use = () => (sync === 0 ? TARGET : drawUse(syncs.length, spec, random));
    const pods = seen.map((pod) => measured(pod, use(), now));
    await sleep(Math.max(0, beatMs - Date.now()));
    reply(pods.flatMap((pod) => metricsOf(name, pod)));
    reply = await question(name);
    if (Date.now() - beatMs >= BEAT_MS / 2) break;
    seen = await settledPods(name);
    const simulated = hpa.sync(spec, pods.length, pods, now);
    if (sync > 0) syncs.push({ before: pods.length, real: seen.length, simulated });
  }
  reply([]);
  await cluster.kubectl(['delete', 'hpa,deployment', name, '--wait=false']);
};

it('sets the replicas that kube-controller-manager sets, at every sync', async () => {
  const courses = await Promise.all(
    SPECS.map(async (spec, index) => {
      const syncs: Sync[] = [];
      const random = seededRandom(index + 1);
      for (let turn = 0; syncs.length < SYNCS; turn += 1) {
        await follow(`web-${index}-${turn}`, spec, syncs, random);
      }
      return syncs;
    }),
  );
  const replicas = (who: keyof Sync) =>
    courses.map((all) => all.map((sync) => sync[who]).join(' '));
  expect(replicas('simulated')).toEqual(replicas('real'));
  const moves = courses.flat().map(({ before, real }) => Math.sign(real - before));
  expect(new Set(moves)).toEqual(new Set([-1, 0, 1]));
  console.log(`${moves.length} syncs agree; ${moves.filter(Boolean).length} changed the replicas`);
});
