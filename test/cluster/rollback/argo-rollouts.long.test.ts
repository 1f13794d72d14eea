// SPDX-License-Identifier: Apache-2.0
// Argo Rollouts with their real controller. Plain aborts are in rollback.test.ts.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { startArgoRollouts } from '../../rig/control-plane/argo-rollouts.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import {
  apply,
  fastPolicy,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  ourObjects,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';

vi.setConfig({ maxConcurrency: 8, testTimeout: 600_000 });

const [SHOP, OWN] = ['shop', 'op'];
const ARGO = { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' };
const steps = [{ setWeight: 30 }, { pause: {} }];
const STRATEGIES = {
  canary: {
    canary: {
      steps,
      stableMetadata: { labels: { role: 'stable' } },
      antiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: { weight: 1 } },
    },
  },
  blue: {
    blueGreen: { activeService: 'blue', autoPromotionEnabled: false, scaleDownDelaySeconds: 1 },
  },
  referring: { canary: { steps } },
  retried: { canary: { steps } },
  down: { canary: { steps } },
  forced: { canary: { steps } },
  stored: { canary: { steps } },
  analyzed: { canary: { steps, analysis: { templates: [{ templateName: 'slow' }] } } },
};
type Name = keyof typeof STRATEGIES;
const NAMES = Object.keys(STRATEGIES) as Name[];

const stops: (() => unknown)[] = [];
let cluster: ControlPlane;

const kubectl = async (...args: readonly string[]): Promise<string> => {
  const { stdout, stderr, code } = await cluster.kubectl([...args, '-n', SHOP]);
  expect(code, stderr).toBe(0);
  return stdout;
};
const field = (object: string, path: string) => kubectl('get', object, `-o=jsonpath={${path}}`);
const setStatus = (object: string, status: object) =>
  kubectl(
    'patch',
    object,
    '--type=merge',
    '--subresource=status',
    '-p',
    JSON.stringify({ status }),
  );
const until = (name: Name, path: string, value: string) =>
  kubectl('wait', `rollout/${name}`, `--for=jsonpath={.status.${path}}=${value}`, '--timeout=2m');

const manifests = (name: Name, tag: string): readonly object[] => {
  const deployment = webDeployment(SHOP, name);
  const { metadata, spec } = deployment;
  // Workloads that get the same image would count as one release.
  Object.assign(spec.template.spec.containers[0]!, { image: `${name}:${tag}` });
  if (tag === 'stuck') Object.assign(spec.template.spec, { nodeSelector: { there: 'is-none' } });
  const strategy = STRATEGIES[name];
  if (name !== 'referring') return [{ ...ARGO, metadata, spec: { ...spec, strategy } }];
  const workloadRef = { apiVersion: 'apps/v1', kind: 'Deployment', name };
  return [
    { ...deployment, spec: { ...spec, replicas: 0 } },
    { ...ARGO, metadata, spec: { replicas: 3, workloadRef, strategy } },
  ];
};

const release = async (name: Name, tag: string) => {
  await apply(cluster, manifests(name, tag));
  await until(name, 'phase', 'Paused');
};

const promote = async (name: Name) => {
  await setStatus(`rollout/${name}`, { promoteFull: true });
  await until(name, 'phase', 'Healthy');
  await until(name, 'replicas', '3');
};

/** Speaks for the kubelets of the newest pods. Except for `down`, they are not marked as unready. */
const crash = async (name: Name) => {
  const hash = await field(`rollout/${name}`, '.status.currentPodHash');
  const pods = await kubectl('get', 'pods', `-l=rollouts-pod-template-hash=${hash}`, '-o=name');
  // The exit must follow `startupGrace`.
  const now = new Date(Date.now() + 1_000).toISOString();
  const status = {
    name: 'web',
    image: `${name}:bad`,
    imageID: '',
    ready: true,
    restartCount: 3,
    state: { waiting: { reason: 'CrashLoopBackOff' } },
    lastState: { terminated: { exitCode: 1, reason: 'Error', finishedAt: now } },
  };
  await Promise.all(
    pods
      .trim()
      .split('\n')
      .map((pod) =>
        setStatus(pod, {
          containerStatuses: [status],
          ...(name === 'down' && { conditions: [{ type: 'Ready', status: 'False' }] }),
        }),
      ),
  );
};

const incidentWith = (name: Name, reason: string) =>
  cluster.waitFor(
    `the Incident of ${name} is ${reason}`,
    async () => {
      const all = await ourObjects(cluster, 'incidents', SHOP);
      const own = all.filter(({ metadata }) => metadata.name.startsWith(name));
      expect(
        own.map(({ status }) => status?.reason),
        own[0]?.status?.message,
      ).toEqual([reason]);
      return true;
    },
    150_000,
  );

const actionOf = (name: Name, path: string) =>
  field('healingactions', `.items[?(@.spec.workload.name=="${name}")]${path}`);

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'argo-rollouts', kwok: true });
  stops.push(() => cluster.stop());
  await Promise.all([installKinds(cluster), cluster.addKwokNodes(3)]);
  await apply(cluster, [SHOP, OWN].map(namespaceObject));
  stops.push(await startArgoRollouts(cluster, SHOP));
  await kubectl('create', 'service', 'clusterip', 'blue', '--tcp=80');
  const pod = { restartPolicy: 'Never', containers: [{ name: 'check', image: 'check' }] };
  const provider = { job: { spec: { template: { spec: pod } } } };
  await apply(cluster, [
    ...operatorObjects({ namespace: OWN, watches: SHOP, rollback: true }),
    {
      ...ARGO,
      kind: 'AnalysisTemplate',
      metadata: { name: 'slow', namespace: SHOP },
      spec: { metrics: [{ name: 'slow', initialDelay: '1h', provider }] },
    },
  ]);
  await apply(
    cluster,
    NAMES.flatMap((name) => [
      ...manifests(name, 'good'),
      {
        ...fastPolicy(SHOP, {
          targets: [{ name, ...ARGO, resourceName: name }],
          triggers: [{ name: 'crashes', crashLoop: {} }],
          actions: [
            {
              name: 'back',
              rollback: { startupGrace: '1s', ...(name !== 'stored' && { argoRollouts: 'Allow' }) },
            },
          ],
        }),
        metadata: { name, namespace: SHOP },
      },
    ]),
  );
  await Promise.all(NAMES.map((name) => until(name, 'phase', 'Healthy')));
  await release('retried', 'aborted');
  await setStatus('rollout/retried', { abort: true });
  await until('retried', 'phase', 'Degraded');
  const operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({ serviceAccount: { namespace: OWN, name: OPERATOR } }),
    namespace: OWN,
    args: [`--watch-namespaces=${SHOP}`],
    logFile: `${cluster.dir}/operator.log`,
    watchdog: cluster.watchdog,
  });
  stops.push(() => operator.stop());
  await cluster.waitFor('all is watched', async () =>
    (await ourObjects(cluster, 'healingpolicies', SHOP)).every(
      ({ status }) => status?.triggers?.[0]?.state === 'Inactive',
    ),
  );
}, 20 * 60_000);

afterAll(async () => {
  for (const stop of stops.toReversed()) await stop();
});

const isRolledBack = async (name: Name) => {
  const stable = await field(`rollout/${name}`, '.status.stableRS');
  await release(name, 'bad');
  await promote(name);
  await crash(name);
  await incidentWith(name, 'Effective');
  expect(JSON.parse(await field(`rollout/${name}`, '.status'))).toMatchObject({
    stableRS: stable,
    currentPodHash: stable,
  });
  expect(JSON.parse(await actionOf(name, '.spec.intents[0].body'))).toEqual([
    { op: 'replace', path: '/spec/template/spec/containers/0/image', value: `${name}:good` },
  ]);
  const why = await runCommand(process.execPath, [
    'src/cli/main.ts',
    'why',
    name,
    '-n',
    SHOP,
    '--kubeconfig',
    cluster.kubeconfigPath,
  ]);
  expect(why.stdout, why.stderr).toContain(`web runs ${name}:bad`);
  // The next deploy meets no conflict, and pauses as usual.
  await release(name, 'fixed');
};

it.concurrent.each(['canary', 'blue', 'referring', 'retried'] as const)(
  'returns %s to its last stable revision after a promotion, without its pauses',
  isRolledBack,
);

it.concurrent('asks first under a policy that has not opted in', async () => {
  await release('stored', 'bad');
  await promote('stored');
  await crash('stored');
  await incidentWith('stored', 'AwaitingApproval');
  expect(await actionOf('stored', '.spec.approvalReason')).toContain('rollback.argoRollouts');
});

it.concurrent('asks before it aborts an update that an analysis is deciding on', async () => {
  await release('analyzed', 'bad');
  await crash('analyzed');
  await incidentWith('analyzed', 'AwaitingApproval');
  expect(await actionOf('analyzed', '.spec.approvalReason')).toContain('AnalysisRun analyzed-');
  expect(await field('rollout/analyzed', '.status.abort')).toBe('');
});

it.concurrent('aborts an update that is stuck in a full promotion', async () => {
  await apply(cluster, manifests('forced', 'stuck'));
  await until('forced', 'updatedReplicas', '1');
  await setStatus('rollout/forced', { promoteFull: true });
  await crash('forced');
  await incidentWith('forced', 'Effective');
  await until('forced', 'replicas', '3');
  expect(await field('rollout/forced', '.status.abort')).toBe('true');
});

// It runs alone, because a workload that is down competes with the releases of its namespace.
it('does so when no pod is Ready', () => isRolledBack('down'));
