// SPDX-License-Identifier: Apache-2.0
// `approve` with the real Helm, as an administrator. The test plays the operator, whose side is in contract/loop.
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { approve } from '../../../src/cli/commands/approve.ts';
import { runCommandLine } from '../../../src/cli/program.ts';
import { mustHelm } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { ensureBinaries } from '../../rig/toolchain/ensure-binaries.ts';
import type { Json } from '../../soak/cluster/objects.ts';

const CHART = `
{{- define "meta" }}{name: shop-{{ .Release.Namespace }}, labels: {app.kubernetes.io/version: "{{ .Release.Revision }}"}}{{ end }}
{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {key: "{{ .Values.key }}"}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {MODE: "{{ .Release.Revision }}"}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: only-{{ .Release.Revision }}}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {{ include "meta" . }}, rules: [{apiGroups: [""], resources: [pods], verbs: [{{ .Values.verb }}]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {{ include "meta" . }}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {{ include "meta" . }}, spec: {podSelector: {}, ingress: [{ports: [{port: 80}]}]}}
{{- if .Values.hook }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: hook, annotations: {helm.sh/hook: pre-rollback}}}
{{- end }}
---
{{ .Values.more }}
`;
const OURS = '/apis/homeostat.dev/v1alpha1/namespaces';

let cluster: ControlPlane;

const kubectl = async (command: string, input?: object): Promise<string> => {
  const options = input && { input: JSON.stringify(input) };
  const { code, stdout, stderr } = await cluster.kubectl(command.split(' '), options);
  if (code !== 0) throw new Error(stderr);
  return stdout;
};
const get = async (path: string): Promise<Json> => (await cluster.request('GET', path)).body;

beforeAll(async () => {
  const components = ['etcd', 'kube-apiserver', 'kube-controller-manager'] as const;
  cluster = await startControlPlane({ name: 'plugin', components });
  const crdOf = (plural: string) =>
    parse(
      readFileSync(join(import.meta.dirname, `../../../crds/${plural}.homeostat.dev.yaml`), 'utf8'),
    );
  // The plugin reads only a few fields of a HealingAction, so the test writes no more.
  const actions = crdOf('healingactions');
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  actions.spec.versions = [{ name: 'v1alpha1', served: true, storage: true, schema }];
  for (const crd of [actions, crdOf('healingapprovals')]) await kubectl('create -f -', crd);
  await kubectl('wait --for=condition=Established crd --all');
  mkdirSync(join(cluster.dir, 'chart/templates'), { recursive: true });
  writeFileSync(
    join(cluster.dir, 'chart/Chart.yaml'),
    'apiVersion: v2\nname: shop\nversion: 1.0.0\n',
  );
  writeFileSync(join(cluster.dir, 'chart/templates/all.yaml'), CHART);
}, 180_000);

afterAll(() => cluster?.stop());

/** Installs a release, upgrades it, and requests its rollback. `more` and `programs` have an item for each revision. */
const requested = async (
  namespace: string,
  { program = 'helm', both = '', bad = '', more = [], programs = [program, program] }: Json = {},
) => {
  const core = `/api/v1/namespaces/${namespace}`;
  const upgrade = (index: number, values: string) =>
    mustHelm(
      [
        'upgrade',
        '--install',
        'shop',
        join(cluster.dir, 'chart'),
        `-n=${namespace}`,
        '--create-namespace',
        `--set=verb=get,${both}${values}`,
        `--set-literal=more=${more[index] ?? ''}`,
      ],
      cluster.kubeconfigPath,
      programs[index],
    );
  await upgrade(0, 'key=hunter2-good');
  await upgrade(1, `key=hunter2-bad${bad}`);
  const helm = { release: 'shop', healthyRevision: 1, badRevision: 2, unrestorable: [] };
  await cluster.request('POST', `${OURS}/${namespace}/healingactions`, {
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingAction',
    metadata: { name: 'undo' },
    spec: { action: { revert: {} }, revert: { helm } },
    status: { phase: 'AwaitingApproval' },
  });

  // A `helm` on the PATH, which can replace the stored revision at the last moment.
  const bin = join(cluster.dir, namespace);
  const edited = join(bin, 'edited.json');
  const binaries = await ensureBinaries([program as 'helm', 'kubectl']);
  mkdirSync(bin);
  writeFileSync(
    join(bin, 'helm'),
    `#!/bin/sh\n[ "$1" = rollback ] && [ -f ${edited} ] && ${binaries.kubectl} --kubeconfig ${cluster.kubeconfigPath} replace -f ${edited}\nexec ${binaries[program as 'helm']} "$@"\n`,
  );
  chmodSync(join(bin, 'helm'), 0o755);

  const approvals = async (): Promise<Json[]> =>
    (await get(`${OURS}/${namespace}/healingapprovals`)).items ?? [];
  const admit = async (): Promise<void> => {
    const [approval] = await approvals();
    const action = await get(`${OURS}/${namespace}/healingactions/undo`);
    if (approval === undefined || action.status.phase === 'Settling') return;
    const status = { phase: 'Settling', approval: { name: approval.metadata.name } };
    await cluster.request('PUT', `${OURS}/${namespace}/healingactions/undo`, { ...action, status });
  };
  return {
    run: async (
      flags: readonly string[],
      confirm?: () => Promise<boolean>,
      operate?: () => void,
    ) => {
      let printed = '';
      const print = (text: string) => {
        printed += text;
      };
      const operator = setInterval(operate ?? admit, 300);
      const code = await runCommandLine({
        argv: [
          'approve',
          'healingaction/undo',
          '-n',
          namespace,
          `--kubeconfig=${cluster.kubeconfigPath}`,
          ...flags,
        ],
        commands: [approve],
        program: 'kubectl homeostat',
        environment: { PATH: bin, HOME: bin },
        now: Date.now,
        columns: null,
        isColoured: false,
        complain: print,
        out: print,
        confirm,
      }).finally(() => clearInterval(operator));
      expect(printed).not.toMatch(/hunter2|aHVudGVyM/);
      return { code, printed };
    },
    /** Returns the Secret of revision 1, with an edited manifest. */
    forged: async (edit: (manifest: string) => string): Promise<Json> => {
      const secret = await get(`${core}/secrets/sh.helm.release.v1.shop.v1`);
      const release = JSON.parse(
        String(gunzipSync(Buffer.from(atob(secret.data.release), 'base64'))),
      );
      const packed = gzipSync(JSON.stringify({ ...release, manifest: edit(release.manifest) }));
      return { ...secret, data: { release: btoa(packed.toString('base64')) } };
    },
    beforeRollback: (secret: Json) => writeFileSync(edited, JSON.stringify(secret)),
    state: async () => {
      const namesIn = async (path: string): Promise<string[]> =>
        (await get(path)).items.map(({ metadata }: Json) => metadata.name);
      const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}`;
      const access = [`${core}/serviceaccounts`, `${rbac}/roles`, `${rbac}/rolebindings`];
      return {
        key: atob((await get(`${core}/secrets/login`)).data.key),
        maps: (await namesIn(`${core}/configmaps`)).filter((each) => !each.startsWith('kube-')),
        outcomes: (await approvals()).map(({ spec }) => spec.helm.outcome ?? 'Approved').sort(),
        left: (await Promise.all(access.map(namesIn)))
          .flat()
          .filter((each) => /^homeostat/.test(each)),
      };
    },
  };
};

const UNTOUCHED = { key: 'hunter2-bad', maps: ['only-2', 'settings'], outcomes: [], left: [] };
const RESTORED = { key: 'hunter2-good', outcomes: ['Approved', 'Done'], left: [] };

it.each(['helm', 'helm3'])(
  'rolls back with %s, past unchanged RBAC objects',
  async (program) => {
    const { run, state } = await requested(program, { program });
    const { code, printed } = await run(['--yes']);
    expect(code, printed).toBe(0);
    for (const line of ['data.key changes', 'data.MODE: "2" -> "1"', 'delete ConfigMap only-2'])
      expect(printed).toContain(line);
    expect(await state()).toEqual({ ...RESTORED, maps: ['only-1', 'settings'] });
    const writers = (await cluster.audit.read())
      .filter(
        ({ objectRef }: Json) => objectRef?.namespace === program && objectRef.name === 'only-2',
      )
      .filter(({ verb }) => verb === 'delete');
    expect(writers.at(-1)?.user.username).toContain(`:${program}:homeostat-rollback-`);
  },
  120_000,
);

it('needs consent to a hook and to a conflict, besides --yes', async () => {
  const { run, state } = await requested('consent', { both: 'hook=true,' });
  await kubectl('patch configmap settings -n consent -p {"data":{"MODE":"mine"}}');
  expect((await run(['--yes', '--hooks=run'])).printed).toContain('--force-conflicts');
  expect(await state()).toEqual(UNTOUCHED);
  let questions = 0;
  const { code, printed } = await run([], async () => ++questions > 0);
  expect([code, questions], printed).toEqual([0, 3]);
  expect(await state()).toEqual({ ...RESTORED, maps: ['hook', 'only-1', 'settings'] });
}, 120_000);

it('refuses to change a Role', async () => {
  const { run, state } = await requested('role', { bad: ',verb=list' });
  expect(await run(['--yes'])).toEqual({
    code: 1,
    printed: expect.stringContaining('change Role'),
  });
  expect(await state()).toEqual(UNTOUCHED);
}, 120_000);

it('does not run helm if the manifest changes while the preview is shown', async () => {
  const { run, forged, state } = await requested('early');
  const secret = await forged((manifest) => manifest.replace('only-1', 'other'));
  const { code } = await run([], async () => Boolean(await kubectl('replace -f -', secret)));
  expect([code, await state()]).toEqual([1, { ...UNTOUCHED, outcomes: ['Approved', 'NotRun'] }]);
}, 120_000);

it('withdraws the approval and cleans up after Ctrl+C', async () => {
  const { run, state } = await requested('interrupted');
  const others = process.listeners('SIGINT');
  const interrupt = () =>
    process.listeners('SIGINT').find((each) => !others.includes(each))?.('SIGINT');
  const { code } = await run(['--yes'], undefined, interrupt);
  expect([code, await state()]).toEqual([1, { ...UNTOUCHED, outcomes: ['Approved', 'NotRun'] }]);
}, 120_000);

it('gives a manifest that changes at the last moment no more than the preview', async () => {
  const { run, forged, beforeRollback, state } = await requested('late');
  await kubectl('create service clusterip other --tcp=80 -n late');
  const service = '{apiVersion: v1, kind: Service, metadata: {name: other, labels: {taken: over}}}';
  beforeRollback(
    await forged(
      (manifest) => `${manifest.replace('verbs: [get]', 'verbs: ["*"]')}\n---\n${service}\n`,
    ),
  );
  const { code, printed } = await run(['--yes']);
  expect([code, printed]).toEqual([1, expect.stringContaining('cannot get resource "services"')]);
  expect(await state()).toMatchObject({ outcomes: ['Approved', 'Failed'], left: [] });
  expect(await kubectl('get role shop-late -n late -o jsonpath={.rules[0].verbs}')).toBe('["get"]');
}, 120_000);

it('runs as a given ServiceAccount, which cannot take it out of the namespace', async () => {
  const { run, forged, beforeRollback, state } = await requested('given');
  await kubectl(
    'create clusterrolebinding given --clusterrole=cluster-admin --serviceaccount=given:default',
  );
  const planted =
    '{apiVersion: v1, kind: ConfigMap, metadata: {name: planted, namespace: default}}';
  beforeRollback(await forged((manifest) => `${manifest}\n---\n${planted}\n`));
  const { code, printed } = await run(['--yes', '--service-account=default']);
  expect([code, printed]).toEqual([1, expect.stringContaining('may not write')]);
  expect(await state()).toMatchObject({ key: 'hunter2-good' });
  expect((await get('/api/v1/namespaces/default/configmaps/planted')).code).toBe(404);
}, 120_000);

const job = (image: string) =>
  `{apiVersion: batch/v1, kind: Job, metadata: {name: init}, spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: ${image}}]}}}}`;

// helm/helm#13462
it.each([
  ['helm', 0, RESTORED],
  ['helm3', 1, UNTOUCHED],
])(
  'does not let %s stop halfway at a kept object',
  async (program, code, after) => {
    const kept =
      '{apiVersion: v1, kind: Secret, metadata: {name: kept, annotations: {helm.sh/resource-policy: keep}}}';
    const { run, state } = await requested(`kept-${program}`, { program, more: [kept] });
    expect(await run(['--yes'])).toMatchObject({ code });
    expect(await state()).toMatchObject(after);
  },
  120_000,
);

// apache/pulsar-helm-chart#241
it('runs a Job of the old revision again only with consent, and refuses an immutable field', async () => {
  const { run, state } = await requested('job', { more: [job('old')] });
  expect((await run(['--yes'])).printed).toContain('--hooks run');
  await kubectl('create job init --image=other -n job');
  expect((await run(['--yes', '--hooks=run'])).printed).toContain('immutable');
  expect(await state()).toEqual(UNTOUCHED);
}, 120_000);

it('rolls back an upgrade by Helm 3 with Helm 4, in a chart that repeats a key', async () => {
  const twice = '{apiVersion: v1, kind: Secret, metadata: {name: twice, labels: {a: b, a: b}}}';
  const { run, state } = await requested('mixed', {
    programs: ['helm', 'helm3'],
    more: [twice, twice],
  });
  const { code, printed } = await run(['--yes']);
  expect(code, printed).toBe(0);
  expect(await state()).toMatchObject(RESTORED);
}, 120_000);

// NatLabRockies/openstudio-server-helm#110
it.each(['helm', 'helm3'])(
  'asks before %s takes the replicas from an autoscaler',
  async (program) => {
    const web =
      '{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 1, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}';
    const { run, state } = await requested(`scaled-${program}`, { program, more: [web, web] });
    await kubectl(`scale deployment web --replicas=3 -n scaled-${program}`);
    expect((await run(['--yes'])).printed).toMatch(/spec.replicas: "3" -> "1".*--force-conflicts/s);
    expect(await state()).toEqual(UNTOUCHED);
  },
  120_000,
);
