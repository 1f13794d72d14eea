// SPDX-License-Identifier: Apache-2.0
// From a workload's labels to its application, and from the application's history to the commits of a release.
import { describe, expect, it } from 'vitest';
import type { GitBaseline } from '../../../../src/api/suspension.ts';
import {
  applicationOf,
  applicationPlaces,
  GITOPS_KINDS,
  readApplication,
} from '../../../../src/control/gitops/application.ts';
import { holdsBadTemplate } from '../../../../src/control/gitops/bad-template.ts';
import { helmDigestsOf, readBaseline } from '../../../../src/control/gitops/baseline.ts';
import {
  readGitRepository,
  readHelmChart,
  readOrigin,
} from '../../../../src/control/gitops/read-release.ts';
import { ModelApiServer } from '../../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import { GitHistory } from '../../../model/git-history.ts';
import { memoryHosts } from '../../../model/memory-hosts.ts';

const [A, B, C, D] = ['a', 'b', 'c', 'd'].map((each) => each.repeat(40)) as [
  string,
  string,
  string,
  string,
];
const time = (seconds: number): string => new Date(seconds * 1_000).toISOString();
const web = (metadata: object) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { namespace: 'shop', name: 'web', ...metadata },
});
const fluxLabels = (tool: string) => ({
  labels: {
    [`${tool}.toolkit.fluxcd.io/name`]: 'app',
    [`${tool}.toolkit.fluxcd.io/namespace`]: 'argocd',
  },
});
const ARGO_LABEL = { labels: { 'app.kubernetes.io/instance': 'app' } };
const tracked = (id: string) => ({ annotations: { 'argocd.argoproj.io/tracking-id': id } });
const inventory = { entries: [{ id: 'shop_web_apps_Deployment' }] };
const resource = { group: 'apps', kind: 'Deployment', namespace: 'shop', name: 'web' };
const destination = { server: 'https://kubernetes.default.svc' };

describe('the application of a workload', () => {
  const released = { ...fluxLabels('helm'), annotations: { 'meta.helm.sh/release-name': 'web' } };
  const argo = { spec: { destination }, status: { resources: [resource] } };
  it.each([
    ['Kustomization argocd/app', fluxLabels('kustomize'), { status: { inventory } }, true],
    ['HelmRelease argocd/app', fluxLabels('helm'), { status: { inventory } }, true],
    ['HelmRelease argocd/app', fluxLabels('helm'), { status: {} }, false],
    [
      'HelmRelease argocd/app',
      released,
      { status: { history: [{ name: 'web', namespace: 'shop' }] } },
      true,
    ],
    [
      'HelmRelease argocd/app',
      released,
      { status: { history: [{ name: 'web', namespace: 'other' }] } },
      false,
    ],
    [
      'Kustomization argocd/app',
      fluxLabels('kustomize'),
      { spec: { kubeConfig: {} }, status: { inventory } },
      false,
    ],
    ['Application argocd/app', ARGO_LABEL, argo, true],
    ['Application argocd/app', tracked('app:apps/Deployment:shop/web'), argo, true],
    ['Application team/app', tracked('team_app:apps/Deployment:shop/web'), argo, true],
    [
      'Application argocd/app',
      ARGO_LABEL,
      { ...argo, spec: { destination: { name: 'far' } } },
      false,
    ],
    [
      'Application argocd/app',
      ARGO_LABEL,
      { ...argo, status: { resources: [{ ...resource, namespace: 'x' }] } },
      false,
    ],
  ])('%s, case %#', (name, marks, raw, isBelieved) => {
    expect(Object.keys(applicationPlaces(web(marks), 'argocd'))).toEqual([name]);
    const absent = applicationOf(web(marks), { [name]: null }, 'argocd');
    expect(applicationOf(web(marks), { [name]: raw }, 'argocd')).toEqual(
      isBelieved ? expect.objectContaining({ raw }) : absent,
    );
  });

  it('is not looked up under a name that would leave its path', () => {
    expect(applicationPlaces(web(tracked('../../secrets/x:')), 'argocd')).toEqual({});
  });
});

type Objects = Partial<Record<keyof typeof GITOPS_KINDS, object>>;

/** The good template was created at second 100, and the bad one at 1000. */
const read = async (marks: object, objects: Objects, parent: Objects = {}) => {
  const clock = new VirtualClock();
  const server = new ModelApiServer(clock);
  const url = 'https://user:password@git.example.com/shop.git';
  const put = (all: Objects) => {
    for (const [kind, object] of Object.entries(all)) {
      const type = GITOPS_KINDS[kind as keyof Objects];
      const metadata = { namespace: 'argocd', name: 'app', uid: kind, ...fluxLabels('kustomize') };
      server.put(type, { apiVersion: `${type.group}/${type.version}`, kind, metadata, ...object });
    }
  };
  put({ GitRepository: { spec: { url } }, ...objects });
  put(parent);
  server.put({ group: 'apps', resource: 'deployments' }, web(marks));
  const ports = { clock, cluster: server.portFor('operator') };
  const application = await readApplication(ports, web(marks), 'argocd');
  if (application.kind === 'unknown' || typeof application.value === 'string')
    throw new Error('none');
  const times = { previousMs: 100_000, firstMs: 1_000_000, lastMs: 1_000_000 };
  const origin = await readOrigin(ports, application.value, times, 'argocd');
  const answer = async (
    now: Objects,
    goodSinceMs: number | null = null,
    baseline?: GitBaseline,
  ) => {
    put(now);
    const release = { ...origin, templateHash: '', changes: [], baseline };
    const ref = { ...resource, apiVersion: 'apps/v1', uid: '' };
    return (await holdsBadTemplate(ports, release, ref, goodSinceMs)).answer;
  };
  return {
    ports,
    origin,
    answer,
    range: [origin.goodRevision, origin.badRevision].filter(Boolean),
  };
};

const sourceRef = { kind: 'GitRepository', name: 'app' };
const snapshot = (commit: string, first: number, last = first, digest = commit) => ({
  digest,
  firstReconciled: time(first),
  lastReconciled: time(last),
  lastReconciledDuration: '391.4ms',
  metadata: { revision: `main@sha1:${commit}` },
});
const kustomization = (history: readonly object[], status: object = {}, spec: object = {}) => ({
  Kustomization: { spec: { sourceRef, ...spec }, status: { inventory, history, ...status } },
});
const fetched = (commit: string) => ({
  GitRepository: { status: { artifact: { revision: `main@sha1:${commit}` } } },
});

describe('a Kustomization', () => {
  const [good, bad] = [snapshot(A, 100, 900), snapshot(B, 1_000)];
  const waiting = {
    lastAttemptedRevision: `main@sha1:${B}`,
    conditions: [{ type: 'Healthy', status: 'Unknown' }],
  };
  it.each([
    ['the release', kustomization([bad, good]), [A, B]],
    ['a later commit', kustomization([snapshot(C, 1_020), bad, good]), [A, B]],
    ['a revert before it', kustomization([bad, good, snapshot(C, 300)]), [A, B]],
    ['health checks in progress', kustomization([good], waiting, { wait: true }), [A, B]],
    ['failed health checks', kustomization([snapshot(B, 1_300), good], {}, { wait: true }), [A, B]],
    ['a revert since', kustomization([snapshot(C, 100, 1_100, A), bad, snapshot(D, 50)]), []],
    ['a change by hand', kustomization([snapshot(C, 800), good]), []],
    ['no earlier entry', kustomization([bad]), []],
  ])('with %s', async (_, objects, expected) => {
    const { range, origin } = await read(fluxLabels('kustomize'), objects);
    expect([range, origin.missing === undefined]).toEqual([expected, expected.length > 0]);
    expect(origin.repository).toBe('https://git.example.com/shop.git');
  });

  it('says by its digests whether Git holds the bad template', async () => {
    const { answer } = await read(fluxLabels('kustomize'), kustomization([bad, good]));
    const at = (digest: string) => ({
      ...fetched(C),
      ...kustomization([snapshot(C, 0, 2_000, digest)], {
        conditions: [{ type: 'Ready', status: 'True' }],
      }),
    });
    expect(await answer(fetched(B))).toBe('Yes');
    expect(await answer(fetched(C))).toBe('Unknown');
    expect([await answer(at(B)), await answer(at(A)), await answer(at(D))]).toEqual([
      'Yes',
      'No',
      'Unknown',
    ]);
    expect([await answer({}, 1_500_000), await answer({}, 2_500_000)]).toEqual(['No', 'Unknown']);
  });

  it('proves nothing by applying while it skips the workload', async () => {
    const labels = {
      ...fluxLabels('kustomize').labels,
      'kustomize.toolkit.fluxcd.io/reconcile': 'disabled',
    };
    const { answer } = await read({ labels }, kustomization([bad, good]));
    const later = kustomization([snapshot(C, 2_000)], {
      conditions: [{ type: 'Ready', status: 'True' }],
    });
    expect(await answer({ ...fetched(C), ...later }, 1_500_000)).toBe('Unknown');
  });
});

describe('a source in another namespace', () => {
  const revision = `main@sha1:${D}`;
  const ready = (status: string, reason: string, observedGeneration = 2) => ({
    conditions: [{ type: 'Ready', status, reason, observedGeneration }],
  });
  it.each([
    ['accepted', ready('True', 'ReconciliationSucceeded'), true],
    [
      'being applied',
      { ...ready('Unknown', 'Progressing'), lastAttemptedRevision: revision },
      true,
    ],
    ['refused', { ...ready('False', 'AccessDenied'), lastAttemptedRevision: revision }, false],
    [
      'not seen by Flux, as in a suspended object',
      ready('True', 'ReconciliationSucceeded', 1),
      false,
    ],
    ['not checked, because of another error', ready('False', 'InvalidCELExpression'), false],
  ])('is read only if Flux lets the object use it: %s', async (_, status, isRead) => {
    const clock = new VirtualClock();
    const server = new ModelApiServer(clock);
    const ports = { clock, cluster: server.portFor('operator') };
    const place = { namespace: 'payroll', name: 'deploy' };
    for (const [kind, field, reader] of [
      ['GitRepository', 'sourceRef', readGitRepository],
      ['HelmChart', 'chartRef', readHelmChart],
    ] as const) {
      server.put(GITOPS_KINDS[kind], { metadata: place, status: { artifact: { revision } } });
      const metadata = { namespace: 'shop', generation: 2 };
      const source = await reader(ports, {
        metadata,
        spec: { [field]: { kind, ...place } },
        status,
      });
      expect(source !== undefined).toBe(isRead);
    }
  });
});

describe('a HelmRelease', () => {
  const release = (...entries: readonly (readonly [string, string])[]) => ({
    HelmRelease: {
      status: {
        inventory,
        helmChart: 'argocd/app',
        history: entries.map(([chartVersion, configDigest], index) => ({
          version: entries.length - index,
          chartVersion,
          configDigest,
          lastDeployed: time(index === 0 ? 999 : 99),
        })),
      },
    },
    HelmChart: { spec: { sourceRef, chart: './chart' } },
  });

  it('ends a suspension with its next upgrade, also if its history has lost the good release', async () => {
    const [bad, fix] = [release(['1.0.1', 'x']), release(['1.0.1', 'y'], ['1.0.1', 'x'])];
    const { answer, range } = await read(fluxLabels('helm'), bad);
    const baseline = { templateHash: '', digest: helmDigestsOf(bad.HelmRelease)[0] };
    const answers = [await answer({}, 2e6, baseline), await answer(fix, 2e6, baseline)];
    expect([range, answers]).toEqual([[], ['Yes', 'No']]);
  });

  it.each([
    ['chart', '1.0.1', 'x'],
    ['values', '1.0.0', 'y'],
  ])(
    'stays suspended when the upgrade to the bad %s ends after the rollback',
    async (_, ...bad) => {
      const [good, fix] = [['1.0.0', 'x'] as const, ['1.0.2', 'z'] as const];
      const attempting = (next: readonly [string, string], of: ReturnType<typeof release>) => {
        const attempt = { lastAttemptedRevision: next[0], lastAttemptedConfigDigest: next[1] };
        return { ...of, HelmRelease: { status: { ...of.HelmRelease.status, ...attempt } } };
      };
      const waiting = attempting(bad, release(good));
      const { answer } = await read(fluxLabels('helm'), waiting);
      const baseline = { templateHash: '', digest: helmDigestsOf(waiting.HelmRelease)[0] };
      const states = [
        waiting,
        attempting(bad, release(bad, good)),
        attempting(fix, release(bad, good)),
        attempting(fix, release(fix, bad, good)),
      ];
      const answers = [];
      for (const state of states) answers.push(await answer(state, 2e6, baseline));
      expect(answers).toEqual(['Yes', 'Yes', 'Yes', 'No']);
    },
  );

  it.each([
    [true, 'Revision', 'README.md', true],
    [false, 'Revision', 'other/Chart.yaml', true],
    [false, 'Revision', 'charts/other/Chart.yaml', true],
    [false, 'Revision', 'README.md', false],
    [true, 'ChartVersion', 'other/Chart.yaml', false],
  ])(
    'is upgraded only by its own commits (%s) with %s beside %s, listed: %s',
    async (isAllowed, reconcileStrategy, path, isListed) => {
      const history = new GitHistory();
      const commit = history.add([], 'First', { 'charts/web/Chart.yaml': '', [path]: '' });
      const { ports, origin } = await read(fluxLabels('helm'), {
        ...release(['1.0.1', 'x'], ['1.0.0', 'x']),
        ...fetched(commit),
        HelmChart: { spec: { sourceRef, chart: './charts/web', reconcileStrategy } },
      });
      const baseline = await readBaseline(
        { ...ports, git: memoryHosts(history, () => isListed) },
        { ...origin, templateHash: '', changes: [] },
        { ...resource, apiVersion: 'apps/v1', uid: '' },
        web({}),
      );
      expect([baseline.digest, 'refusal' in baseline]).toEqual([expect.any(String), !isAllowed]);
    },
  );

  it('has the commits of its chart', async () => {
    const [good, bad] = [A.slice(0, 12), B.slice(0, 12)];
    const { origin } = await read(
      fluxLabels('helm'),
      release([`1.0.0+${bad}`, 'x'], [`1.0.0+${good}`, 'x']),
    );
    expect(origin).toMatchObject({ goodRevision: good, badRevision: bad, path: 'chart' });
  });

  it.each([
    ['a digest', `1.0.0+${B.slice(0, 12)}`, `1.0.0+${A.slice(0, 12)}`],
    ['a newer version', '1.1.0', '1.0.0'],
  ])(
    'has none for %s from a registry, even right after its parent has applied a commit',
    async (_, bad, good) => {
      const inventory = { entries: [{ id: 'argocd_app_helm.toolkit.fluxcd.io_HelmRelease' }] };
      const { range } = await read(fluxLabels('helm'), {
        HelmRelease: release([bad, 'x'], [good, 'x']).HelmRelease,
        ...kustomization([snapshot(D, 950), snapshot(C, 90)], { inventory }),
      });
      expect(range).toEqual([]);
    },
  );

  it('has those of its parent if its values changed, and is judged by what the parent has applied', async () => {
    const listing = {
      inventory: { entries: [{ id: 'argocd_app_helm.toolkit.fluxcd.io_HelmRelease' }] },
    };
    const parent = (applied: string) =>
      kustomization([snapshot(B, 950), snapshot(A, 90)], {
        ...listing,
        lastAppliedRevision: `main@sha1:${applied}`,
      });
    const { origin, range, answer } = await read(fluxLabels('helm'), {
      ...release(['1.0.0', 'y'], ['1.0.0', 'x']),
      ...parent(B),
    });
    expect([origin.application?.kind, origin.parent?.kind, range]).toEqual([
      'HelmRelease',
      'Kustomization',
      [A, B],
    ]);
    expect([await answer(fetched(A)), await answer(parent(A))]).toEqual(['Yes', 'No']);
  });
});

describe('an Application', () => {
  const source = { repoURL: 'git@git.example.com:shop/deploy.git', path: 'apps' };
  const sync = (revision: string, at: number) => ({
    revision,
    source,
    deployStartedAt: time(at),
    deployedAt: time(at + 1),
  });
  const application = (history: readonly object[], status: object = {}) => ({
    Application: {
      spec: { destination, source },
      status: { resources: [resource], history, ...status },
    },
  });
  const both = (revision: string, at: number) => ({
    ...sync('', at),
    revisions: ['1.2.3', revision],
    sources: [
      {
        repoURL: 'https://charts.example.com',
        helm: { valueFiles: ['$git/apps/values.yaml', '$git/apps/eu/values.yaml'] },
      },
      { repoURL: source.repoURL, ref: 'git' },
    ],
  });
  const running = { phase: 'Running', startedAt: time(700), syncResult: { revision: B, source } };
  it.each([
    ['the release', application([sync(D, 50), sync(A, 99), sync(B, 999), sync(C, 1_020)]), [A, B]],
    ['a sync in progress', application([sync(A, 99)], { operationState: running }), [A, B]],
    ['several sources', application([both(A, 99), both(B, 999)]), [A, B]],
    ['a changed parameter', application([sync(A, 99), sync(A, 999)]), []],
    [
      'a changed parameter and a commit',
      application([sync(A, 99), { ...sync(B, 999), source: { ...source, helm: {} } }]),
      [],
    ],
    ['a chart version', application([sync('1.0.0', 99), sync('1.1.0', 999)]), []],
    ['a change by hand', application([sync(A, 99), sync(B, 600)]), []],
  ])('with %s', async (_, objects, expected) => {
    const { range, origin } = await read(ARGO_LABEL, objects);
    expect(range).toEqual(expected);
    expect(origin).toMatchObject({
      repository: 'ssh://git@git.example.com/shop/deploy.git',
      branch: 'HEAD',
      path: 'apps',
    });
  });

  it.each([
    ['its values', {}, true],
    ['its values, in the same repository', { revision: D }, true],
    ['its chart version', { revision: '1.1.0', edit: { targetRevision: '1.1.0' } }, true],
    ['its values, beside a commit of its own', { revision: B }, false],
    ['nothing', { edit: {} }, false],
    ['something else, beside an edit by hand', { manager: 'argocd-server' }, false],
    ['its values, long before', { second: 500 }, false],
    ['the values of two namespaces', { namespace: 'bank' }, false],
  ])('whose parent has changed %s', async (_, change, isOfParent) => {
    const usual = { revision: A, edit: { helm: {} }, manager: 'argocd-controller', second: 995 };
    const { revision, edit, manager, second, namespace } = {
      ...usual,
      namespace: 'shop',
      ...change,
    };
    const child = { group: 'argoproj.io', kind: 'Application', namespace: 'argocd', name: 'app' };
    const managedFields = [{ manager, fieldsV1: { 'f:spec': { 'f:source': {} } } }];
    const history = [sync(A, 99), { ...sync(revision, 999), source: { ...source, ...edit } }];
    const { Application } = application(history, {
      resources: [resource, { ...resource, namespace }],
    });
    const metadata = { namespace: 'argocd', name: 'app', managedFields, ...tracked('root:') };
    const { origin, range } = await read(
      ARGO_LABEL,
      { Application: { ...Application, metadata } },
      {
        Application: {
          ...application([sync(C, 95), sync(D, second)], { resources: [child] }).Application,
          metadata: { namespace: 'argocd', name: 'root' },
        },
      },
    );
    expect([origin.parent?.name, range]).toEqual(isOfParent ? ['root', [C, D]] : [undefined, []]);
  });

  it('no longer holds the bad template once it has found the rolled-back workload Synced', async () => {
    const { answer } = await read(ARGO_LABEL, application([sync(A, 99), sync(B, 999)]));
    const at = (revision: string, status: string) =>
      application([], {
        sync: { revision, comparedTo: { source } },
        reconciledAt: time(2_000),
        resources: [{ ...resource, status }],
      });
    expect(await answer(at(B, 'Synced'), 1_500_000)).toBe('Yes');
    expect(await answer(at(C, 'OutOfSync'), 1_500_000)).toBe('Unknown');
    expect(await answer(at(C, 'Synced'), 2_500_000)).toBe('Unknown');
    expect(await answer(at(C, 'Synced'))).toBe('Unknown');
    expect(await answer(at(C, 'Synced'), 1_500_000)).toBe('No');
  });
});
