// SPDX-License-Identifier: Apache-2.0
// A bad commit under real Flux and real Argo CD, both healing drift: it is deployed, detected, rolled back, reverted by
// a pull request in real Gitea, and resumed. The oracle is the audit log. The short form is test/contract/gitops.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { STILL_SUSPENDED } from '../../../src/base/domain/cluster/marks.ts';
import { textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from '../../chart/helm.ts';
import { IS_LONG } from '../../length.ts';
import { DEADLINE } from '../../patience.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { applicationPath, startArgoCd } from '../../rig/gitops/argo-cd.ts';
import { runCommandsOf } from '../../rig/gitops/controller.ts';
import { startFlux } from '../../rig/gitops/flux.ts';
import { startGitea } from '../../rig/gitops/gitea.ts';
import { bundleOperator } from '../../rig/operator/bundle-operator.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { DeployedShop, type Neighbours, type ShopOptions } from './deployed-shop.ts';
import { ACCOUNT, KilledOperator } from './killed-operator.ts';
import { recordRun } from './recorded-run.ts';

vi.setConfig({ maxConcurrency: 8 });

const DRIFT = { driftDetection: { mode: 'enabled' } };
const UNDISTURBED: readonly ShopOptions[] = [
  { name: 'flux', kind: 'Kustomization' },
  { name: 'flux-wait', kind: 'Kustomization', spec: { wait: true, timeout: '10m' } },
  { name: 'helm', kind: 'HelmRelease', spec: DRIFT },
  { name: 'argo', kind: 'Application' },
  { name: 'argo-ssa', kind: 'Application', spec: { syncOptions: ['ServerSideApply=true'] } },
];
const KILLED: readonly ShopOptions[] = [
  { name: 'flux-killed', kind: 'Kustomization' },
  { name: 'argo-killed', kind: 'Application' },
];
const UNINSTALLED: readonly ShopOptions[] = [
  { name: 'flux-left', kind: 'Kustomization' },
  { name: 'argo-left', kind: 'Application' },
];
const FIXED_FORWARD: readonly ShopOptions[] = [
  { name: 'flux-forward', kind: 'Kustomization' },
  { name: 'oci-forward', kind: 'Kustomization', isOci: true },
  { name: 'helm-forward', kind: 'HelmRelease', spec: DRIFT },
  { name: 'argo-forward', kind: 'Application' },
];
const ALL = [...UNDISTURBED, ...FIXED_FORWARD, ...KILLED, ...UNINSTALLED];
const SUSPENDABLE = ALL.flatMap(({ name, kind }) =>
  kind === 'Application' ? `argocd/${name}` : [],
);
const USERS = {
  Kustomization: 'kustomize-controller',
  HelmRelease: 'helm-controller',
  Application: 'argocd-application-controller',
};
/** Steps that every run has: a sweep that misses one proves nothing. */
const STEPS = [
  'create incidents',
  'source recorded',
  'create healingactions',
  'Admitted 0',
  'Executing 0',
  'Settling 1',
  'Executing 1',
  'revert',
  'hand back deployments',
  'suspension Suspended',
  'source Pending',
  'git POST pulls',
  'source Open',
  'suspension Resuming',
  'resume',
  'suspension Resumed',
];
/** Those of the short form: writes that would do harm if they were lost or done twice. */
const CRITICAL = ['suspend', 'revert', 'git POST pulls', 'resume'];

let cluster: ControlPlane;
let neighbours: Neighbours;
let operator: KilledOperator;

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'gitops', kwok: true });
  const [main, gitea, flux, argo] = await Promise.all([
    bundleOperator(cluster),
    startGitea(cluster),
    startFlux(cluster, { helm: true }),
    startArgoCd(cluster),
    cluster.addKwokNodes(2),
  ]);
  neighbours = { cluster, gitea, flux, argo };
  const values = ['replicas=0', 'rbac.rollback=true', `gitops.argocd.suspendable={${SUSPENDABLE}}`];
  const install = [
    'install',
    'homeostat',
    CHART,
    NO_POLICY,
    '-n',
    NAMESPACE,
    '--create-namespace',
    '--wait',
  ];
  await mustHelm(
    [...install, ...values.flatMap((each) => ['--set', each])],
    cluster.kubeconfigPath,
  );
  operator = new KilledOperator(cluster, main);
  const names = ALL.map(({ name }) => name);
  await operator.start(gitea, names, [`--argocd-suspendable=${SUSPENDABLE}`]);
}, 60 * 60_000);

afterAll(async () => {
  await operator?.stop();
  await cluster?.stop();
});

/** Releases the bad commit, and resolves when it is rolled back and has its pull request. */
const mitigate = async (options: ShopOptions) => {
  const shop = new DeployedShop(neighbours, options);
  await shop.deploy();
  await shop.compare();
  const before = await shop.settings();
  const badRevision = await shop.release('bad');
  const { source } = await shop.until(
    'it is rolled back, with a pull request',
    ({ reason, source }) => reason === 'AwaitingRevert' && source?.pullRequest?.state === 'Open',
  );
  const { kind, name, goodRevision } = shop;
  // A chart's version has only the beginning of a commit.
  const named = (commit: string) => (kind === 'HelmRelease' ? commit.slice(0, 12) : commit);
  expect(source).toMatchObject({
    application: { kind, name },
    goodRevision: named(goodRevision),
    badRevision: named(badRevision),
  });
  const tool = USERS[kind];
  return {
    shop,
    before,
    tool,
    templates: [`good by ${tool}`, `bad by ${tool}`, 'good by homeostat'],
  };
};

const heal = async (options: ShopOptions): Promise<DeployedShop> => {
  const { shop, before, tool, templates } = await mitigate(options);
  // Each commit is a new version of that chart, and an upgrade is no drift.
  if (shop.kind === 'HelmRelease') await shop.compare();
  else {
    const map = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'other' } };
    const other = await shop.repository.commit('Add a ConfigMap', { 'app/other.yaml': map });
    await shop.compare();
    await shop.until('the other commit is found to have the bad template', ({ message = '' }) =>
      message.includes(other.slice(0, 12)),
    );
  }
  expect(await shop.settings()).not.toEqual(before);

  const [pullRequest] = await shop.repository.pullRequests();
  await shop.repository.merge(pullRequest!.number);
  await shop.fetch();
  await shop.until(
    'it is resolved',
    ({ state, source }) => state === 'Resolved' && source?.pullRequest?.state === 'Merged',
  );
  const { incidents, actions } = await shop.read();
  const acted = actions.filter(({ status }) => status?.actedAt !== undefined);
  expect([incidents.length, (await shop.repository.pullRequests()).length]).toEqual([1, 1]);
  // The policy's window of seconds may give a new process too few samples.
  const phase = operator.victims.has(shop.name)
    ? expect.stringMatching(/^(Succeeded|Inconclusive)$/)
    : 'Succeeded';
  expect(acted.map(({ status }) => status)).toMatchObject([
    { phase, suspension: { state: 'Resumed', reason: 'FixedInGit' } },
  ]);
  expect(await shop.settings()).toEqual(before);
  if (shop.kind === 'Application') await neighbours.argo.ready(shop.name);
  else await shop.compare();

  // The tool would have fought all along: it heals drift now.
  const path = '/spec/template/spec/containers/0/image';
  const drift = JSON.stringify([{ op: 'replace', path, value: 'web:drift' }]);
  await cluster.kubectl(['patch', 'deployment/web', '-n', shop.name, '--type=json', '-p', drift]);
  await shop.compare();
  await shop.runs('good');
  expect(shop.templates(await cluster.audit.read())).toEqual([
    ...templates,
    expect.stringMatching(/^drift by /),
    `good by ${tool}`,
  ]);
  return shop;
};

describe('a bad commit is mitigated, reverted and resumed without a fight', () => {
  it.concurrent.each(UNDISTURBED)('$name', async (options) => {
    await recordRun(cluster, await heal(options));
  });
});

describe('a fix that keeps the image ends the suspension, and is deployed', () => {
  it.concurrent.each(FIXED_FORWARD)('$name', async (options) => {
    const shop = new DeployedShop(neighbours, options);
    await shop.deploy();
    await shop.compare();
    const before = await shop.settings();
    await shop.release('bad');
    const { message, suspension } = await shop.until(
      'it is rolled back',
      ({ reason }) => reason === 'AwaitingRevert',
    );
    expect(message).toContain(suspension?.resumeCommand);
    // Any commit is an upgrade of that chart.
    if (shop.kind !== 'HelmRelease') {
      const other = await shop.release('bad', { minReadySeconds: 1 });
      await shop.until('the other commit is found to be no fix', ({ message = '' }) =>
        message.includes(other.slice(0, 12)),
      );
      expect(await shop.settings()).not.toEqual(before);
    }
    await shop.release('bad', { isMended: true });
    await shop.until('it is resolved', ({ state }) => state === 'Resolved');
    await shop.runs('bad');
    const { actions } = await shop.read();
    const acted = actions.filter(({ status }) => status?.actedAt !== undefined);
    expect(acted.map(({ status }) => status?.suspension?.reason)).toEqual(['FixedInGit']);
    expect(await shop.settings()).toEqual(before);
    const tool = USERS[shop.kind];
    expect(shop.templates(await cluster.audit.read())).toEqual([
      `good by ${tool}`,
      `bad by ${tool}`,
      'good by homeostat',
      `bad by ${tool}`,
    ]);
  });
});

describe('also when the operator is killed after every step', () => {
  it.concurrent.each(KILLED)('$name', async (options) => {
    const { name, kind } = options;
    operator.victims.set(name, (step) => IS_LONG || CRITICAL.includes(step));
    await heal(options);
    const own = kind === 'Application' ? ['suspend', 'hand back applications'] : [];
    expect([...operator.kills, ...operator.interrupted]).toEqual(
      expect.arrayContaining(
        [...STEPS, ...own]
          .filter((step) => IS_LONG || CRITICAL.includes(step))
          .map((step) => `${name}: ${step}`),
      ),
    );
  });
});

describe('in the end', () => {
  let left: readonly Awaited<ReturnType<typeof mitigate>>[];
  let kubeconfig: string;
  beforeAll(async () => {
    left = await Promise.all(UNINSTALLED.map(mitigate));
    kubeconfig = await cluster.kubeconfigFor({ serviceAccount: ACCOUNT });
  });

  it.each([
    { spec: { source: { path: 'elsewhere' } } },
    { spec: { syncPolicy: { syncOptions: ['Replace=true'] } } },
    { spec: { syncPolicy: { automated: {} } } },
    { operation: { sync: {} } },
    { status: { health: { status: 'Missing' } } },
    { metadata: { finalizers: ['resources-finalizer.argocd.argoproj.io'] } },
    { metadata: { labels: { team: 'other' } } },
    { metadata: { annotations: { 'argocd.argoproj.io/skip-reconcile': 'true' } } },
  ])('the chart does not let the operator patch an Application with %j', async (patch) => {
    const path = `${applicationPath('argo-left')}?dryRun=All`;
    const { status, body } = await cluster.request('PATCH', path, patch, { kubeconfig });
    expect([status, body]).toMatchObject([
      403,
      { message: expect.stringContaining('may not change') },
    ]);
  });

  it('nor patch one that is not listed', async () => {
    const { status } = await cluster.request('PATCH', applicationPath('other'), {}, { kubeconfig });
    expect(status).toBe(403);
  });

  it('the operator has logged no error, such as a denied request', async () => {
    const log = await readFile(join(cluster.dir, 'operator.log'), 'utf8');
    expect(log.split('\n').filter((line) => line.includes('"level":"error"'))).toEqual([]);
  });

  it('an uninstall leaves a sync suspended, with the command that resumes it', async () => {
    await operator.stop();
    // The chart grants this to the Job, which it has only with an operator inside the cluster.
    const rule = ['--verb=delete', '--resource=deployments', '-n', NAMESPACE];
    await cluster.kubectl(['create', 'role', 'finish', ...rule]);
    const subject = `--serviceaccount=${NAMESPACE}:${ACCOUNT.name}`;
    await cluster.kubectl([
      'create',
      'rolebinding',
      'finish',
      '--role=finish',
      subject,
      '-n',
      NAMESPACE,
    ]);
    const { code, stderr } = await runCommand(process.execPath, [
      operator.main,
      '--finish',
      `--kubeconfig=${kubeconfig}`,
      `--argocd-suspendable=${SUSPENDABLE}`,
    ]);
    expect(code, stderr).toBe(0);
    for (const { shop, before, tool, templates } of left) {
      expect(await shop.settings()).not.toEqual(before);
      expect(shop.templates(await cluster.audit.read())).toEqual(templates);
      const path = shop.kind === 'Application' ? applicationPath(shop.name) : shop.path;
      const { body } = await cluster.request('GET', path);
      await runCommandsOf(cluster, textAt(body, 'metadata', 'annotations', STILL_SUSPENDED));
      // The command makes kubectl the manager of the settings of an Application.
      if (shop.kind !== 'Application') expect(await shop.settings()).toEqual(before);
      await vi.waitFor(
        async () =>
          expect(shop.templates(await cluster.audit.read())).toEqual([
            ...templates,
            `bad by ${tool}`,
          ]),
        { ...DEADLINE, interval: 2_000 },
      );
    }
  });
});
