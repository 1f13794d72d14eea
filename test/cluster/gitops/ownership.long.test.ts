// SPDX-License-Identifier: Apache-2.0
// Scaling and restarts beside the real Flux and Argo CD, in every way in which they deploy. With RECORD=1 it writes
// the objects that test/contract/scaling/gitops.test.ts replays. The tests are the steps of one story.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ReplicaHold } from '../../../src/api/replica-hold.ts';
import { FLOOR } from '../../../src/base/domain/cluster/marks.ts';
import { at, listAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from '../../chart/helm.ts';
import {
  DEPLOYERS,
  type Deployer,
  isOurs,
  needsTrial,
  type Recording,
  recordingFile,
  WANTED,
  WORKLOADS,
  type Workload,
} from '../../fixtures/gitops/ownership-cases.ts';
import { PATIENCE_MS } from '../../patience.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { type ArgoCd, applicationPath, startArgoCd } from '../../rig/gitops/argo-cd.ts';
import { applyObjects, kubectlOrThrow, namespaceNamed } from '../../rig/gitops/controller.ts';
import { type Flux, fluxPath, gitRepository, startFlux } from '../../rig/gitops/flux.ts';
import { startGitea } from '../../rig/gitops/gitea.ts';
import type { Repository } from '../../rig/gitops/repository.ts';
import { modelMemory } from '../../rig/operator/modelled-memory.ts';
import {
  fastPolicy,
  OPERATOR,
  ourObjects,
  podsOf,
  type SeenPod,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import {
  applicationOf,
  filesAt,
  fluxObjectOf,
  LEAKY,
  scalingPolicy,
} from './ownership-manifests.ts';
import { valueChanges } from './value-changes.ts';

const MIB = 2 ** 20;
const CASES = DEPLOYERS.flatMap((deployer) =>
  WORKLOADS.map((workload) => [deployer, workload] as const),
);

let cluster: ControlPlane;
let flux: Flux;
let argo: ArgoCd;
let repository: Repository;
let source: ReturnType<typeof gitRepository>;
let operator: OperatorProcess;
const deployed = new Map<Deployer, Recording['deployed']>();

const soon = <T>(read: () => Promise<T>) =>
  expect.poll(read, { timeout: PATIENCE_MS, interval: 2_000 });
const get = async <Body>(path: string) => (await cluster.request<Body>('GET', path)).body;
const ofAll = <T>(work: (deployer: Deployer) => Promise<T>) => Promise.all(DEPLOYERS.map(work));

/** Maps each case to a value, so that a failure names all cases that differ. */
const byCase = async (read: (deployer: Deployer, workload: Workload) => unknown) =>
  Object.fromEntries(
    await Promise.all(CASES.map(async ([d, w]) => [`${d.name}/${w.name}`, await read(d, w)])),
  );

const resourceOf = ({ field }: Workload) =>
  field === 'replicas' ? 'deployments' : 'horizontalpodautoscalers';

const ownerOf = ({ name }: Deployer, workload: Workload) => {
  const api = workload.field === 'replicas' ? 'apps/v1' : 'autoscaling/v2';
  return get(`/apis/${api}/namespaces/${name}/${resourceOf(workload)}/${workload.name}`);
};

const ownersOf = async (deployer: Deployer): Promise<Recording['deployed']> =>
  Object.fromEntries(
    await Promise.all(WORKLOADS.map(async (each) => [each.name, await ownerOf(deployer, each)])),
  );

const holds = async () =>
  (await get<{ items: ReplicaHold[] }>('/apis/homeostat.dev/v1alpha1/replicaholds')).items;

const phases = async () => {
  const all = await holds();
  return byCase((deployer, { name }) => {
    const status = all.find(
      ({ metadata, spec }) => metadata.namespace === deployer.name && spec.workload.name === name,
    )?.status;
    return status?.phase === 'Blocked' ? status.message : status?.phase;
  });
};

const changes = async () => {
  const audit = await cluster.audit.read();
  return byCase(({ name: namespace }, workload) =>
    valueChanges(audit, { ...workload, namespace, resource: resourceOf(workload) })
      .slice(1)
      .map(([user, value]) => `${user} ${value}`),
  );
};

/** Waits until each tool has deployed the newest commit, and reports Synced and Healthy, or Ready. */
const untilDeployed = async (deployers = DEPLOYERS): Promise<void> => {
  const commit = await repository.head();
  const wait = async (deployer: Deployer) => {
    const { name, kind } = deployer;
    if (kind === 'Application') return argo.refresh(name).then(() => argo.ready(name, commit));
    const object = fluxObjectOf(deployer, source);
    await cluster.waitFor(`${name} has deployed ${commit}`, async () => {
      const status = at(await get(fluxPath(object)), 'status');
      const revision =
        at(status, 'lastAppliedRevision') ?? at(listAt(status, 'history')[0], 'chartVersion');
      return String(revision).includes(commit.slice(0, 12));
    });
    return flux.ready(object);
  };
  await Promise.all(deployers.map(wait));
};

/** Lets every tool compare the cluster with Git and correct what differs. */
const correctDrift = async (): Promise<void> => {
  const ofFlux = DEPLOYERS.filter(({ kind }) => kind !== 'Application');
  await Promise.all(ofFlux.map((each) => flux.reconcile(fluxObjectOf(each, source))));
  await untilDeployed();
};

const record = async (deployer: Deployer): Promise<void> => {
  const isArgo = deployer.kind === 'Application';
  const path = isArgo ? applicationPath(deployer.name) : fluxPath(fluxObjectOf(deployer, source));
  const recording: Recording = {
    application: await get(path),
    deployed: deployed.get(deployer) ?? {},
    redeployed: await ownersOf(deployer),
  };
  await writeFile(recordingFile(deployer), `${JSON.stringify(recording)}\n`);
};

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'gitops', kwok: true });
  const install = ['install', OPERATOR, CHART, NO_POLICY, '-n', NAMESPACE, '--create-namespace'];
  [flux, argo, repository] = await Promise.all([
    startFlux(cluster, { helm: true }),
    startArgoCd(cluster),
    startGitea(cluster).then((gitea) => gitea.createRepository('shop', filesAt(1))),
    mustHelm([...install, '--set=replicas=0'], cluster.kubeconfigPath),
    cluster.addKwokNodes(4),
  ]);
  source = gitRepository('flux-system', 'shop', repository.url);
  await applyObjects(
    cluster,
    ...['flux-system', ...DEPLOYERS.map(({ name }) => name)].map(namespaceNamed),
    source,
    ...DEPLOYERS.map((each) =>
      each.kind === 'Application'
        ? applicationOf(each, repository.url)
        : fluxObjectOf(each, source),
    ),
  );
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: NAMESPACE, name: OPERATOR },
    }),
    namespace: NAMESPACE,
    watchdog: cluster.watchdog,
    args: ['--resource-metrics-interval=2s'],
    logFile: join(cluster.dir, 'operator.log'),
  });
  await untilDeployed();
  // Only a second sync makes Argo CD copy live values into what it applies.
  const sharing = DEPLOYERS.filter(({ shares }) => shares);
  await repository.commit('Release 2', filesAt(2, sharing));
  await untilDeployed(sharing);
  await ofAll(async (each) => deployed.set(each, await ownersOf(each)));
});
afterAll(() => cluster?.stop());

it('raises a field that Git does not set, and advises on one that it sets', async () => {
  await applyObjects(cluster, ...DEPLOYERS.map(scalingPolicy));
  // The field of a trial is reverted whenever the tool next looks.
  const afterTrial = expect.stringMatching(/^(Holding|Advising)$/);
  await soon(phases).toEqual(
    await byCase((...pair) => {
      if (needsTrial(...pair)) return afterTrial;
      return isOurs(...pair) ? 'Holding' : 'Advising';
    }),
  );
});

it('keeps its value through deploys, and never fights over a field of Git', async () => {
  const expected = await byCase((...pair) => (isOurs(...pair) ? 'Holding' : 'Advising'));
  await repository.commit('Release 3', filesAt(3));
  await flux.reconcile(source);
  await untilDeployed();
  await soon(phases).toEqual(expected);
  if (process.env['RECORD'] === '1') await ofAll(record);
});

it('restarts a pod, and every application stays Synced or Ready, and Healthy', async () => {
  const leaking = new Set(
    await ofAll(async ({ name }) => {
      const pod = (await podsOf(cluster, name)).find(
        ({ metadata }) => metadata.labels['app'] === LEAKY,
      );
      return pod?.metadata.uid;
    }),
  );
  const sinceMs = Date.now();
  const truth = ({ metadata }: SeenPod, nowMs: number): number =>
    (leaking.has(metadata.uid) ? 110 + (2 * (nowMs - sinceMs)) / 1_000 : 60) * MIB;
  const port = () => operator.ports.http;
  const memory = modelMemory(
    cluster,
    DEPLOYERS.map(({ name }) => ({ namespace: name, truth, port })),
  );
  const metrics = await registerMetricsApi(cluster, memory.metrics);
  const targets = [{ name: LEAKY, kind: 'Deployment', resourceName: LEAKY }];
  await applyObjects(cluster, ...DEPLOYERS.map(({ name }) => fastPolicy(name, { targets })));
  try {
    await soon(() =>
      ofAll(async ({ name }) =>
        (await ourObjects(cluster, 'healingactions', name)).map(({ status }) => status?.phase),
      ),
    ).toEqual(DEPLOYERS.map(() => ['Succeeded']));
  } finally {
    await metrics.stop();
    await memory.stop();
  }
  await correctDrift();
  const audit = await cluster.audit.read();
  for (const { name } of DEPLOYERS) {
    const pods = (await podsOf(cluster, name)).filter(
      ({ metadata }) => metadata.labels['app'] === LEAKY,
    );
    expect(
      pods.map(({ metadata }) => leaking.has(metadata.uid)),
      name,
    ).toEqual([false, false]);
    const place = { resource: 'deployments', namespace: name, name: LEAKY, field: 'replicas' };
    expect(valueChanges(audit, place), name).toHaveLength(1);
  }
});

it('returns every floor, and nobody else has changed a value', async () => {
  await kubectlOrThrow(cluster, ['delete', 'healingpolicies', '--all', '--all-namespaces']);
  await soon(holds).toEqual([]);
  await correctDrift();
  expect(await changes()).toEqual(
    await byCase((deployer, workload) => {
      const raised = `${OPERATOR} ${WANTED}`;
      if (needsTrial(deployer, workload)) return [raised, 'helm-controller 1'];
      if (!isOurs(deployer, workload)) return [];
      // Replicas that were added without an autoscaler stay.
      return workload.field === 'replicas'
        ? [raised]
        : [raised, `${OPERATOR} ${workload.inGit ?? 1}`];
    }),
  );
  const noteOf = async (...pair: readonly [Deployer, Workload]) =>
    at(await ownerOf(...pair), 'metadata', 'annotations', FLOOR);
  expect(await byCase(noteOf)).toEqual(await byCase(() => undefined));
});
