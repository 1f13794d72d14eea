// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { verifyNamespace } from '../../../../src/control/verify/condition.ts';
import { objectText } from '../../../../src/control/verify/finding.ts';
import { applyEdits, type Manifest } from '../../../../src/control/verify/manifest.ts';
import { checkManifests } from '../../../../src/control/verify/report.ts';
import {
  CIRCUMSTANCES,
  deployment,
  hpa,
  invariant,
  manifestsOf,
  pdb,
  policy,
  quorumPolicy,
  type Raw,
  scalingPolicy,
  statefulSet,
  vpa,
} from '../../../fixtures/verified-objects.ts';
import { ofLength } from '../../../length.ts';

const BUDGET = { maxStates: 200_000, isOverdue: () => false };
const findingsOf = (manifests: readonly Manifest[], isPartial = false) =>
  checkManifests(manifests, { ...CIRCUMSTANCES, isPartial }, BUDGET).findings;
const check = (...objects: readonly Raw[]) => findingsOf(manifestsOf(objects));
const editsOf = (...objects: readonly Raw[]) =>
  check(...objects).flatMap(({ fix }) => fix?.edits ?? []);

const volumeClaimTemplates = [{ metadata: { name: 'data' } }];
const mounting = (source: object, name = 'web') =>
  deployment({ name, pod: { volumes: [{ name: 'data', ...source }] } });
const CLAIM = { persistentVolumeClaim: { claimName: 'data' } };
const two = (of: Raw) => invariant(of, { minReady: { replicas: 2 } });
const all = (kind: string) => ({ name: kind.toLowerCase(), kind, selector: {} });

describe('a workload that keeps its own data', () => {
  const db = statefulSet({ volumeClaimTemplates });
  const [web, files] = [deployment(), mounting(CLAIM, 'files')];
  const scaling = scalingPolicy(web, { minReplicas: 1, maxReplicas: 5 });

  it.each([
    ['a primary', [db, policy(db)]],
    ['three voters', [statefulSet({ replicas: 3, volumeClaimTemplates }), quorumPolicy(db)]],
    ['a claim that is not in the input', [mounting(CLAIM), two(web)]],
    ['a folder of its node', [mounting({ hostPath: { path: '/data' } }), two(web)]],
    ['an HPA', [db, hpa(db, 1, 5), two(db)]],
    ['autoscale without a maximum', [db, scalingPolicy(db)]],
    [
      "a neighbour's policy",
      [
        web,
        files,
        two(web),
        { ...scaling, spec: { ...scaling.spec, targets: [all('Deployment')] } },
      ],
    ],
  ])('gets no more replicas: %s', (_, objects) => {
    expect(check(...objects)).not.toEqual([]);
    const raised = editsOf(...objects).filter(({ path }) => /replicas$/i.test(String(path.at(-1))));
    expect(
      raised.filter(({ object }) => object.kind !== 'Deployment' || objects.length < 4),
    ).toEqual([]);
  });

  it.each([
    { emptyDir: {} },
    { configMap: { name: 'a' } },
    { csi: { driver: 'secrets', readOnly: true } },
  ])('is not one with the volume %j', (source) =>
    expect(editsOf(mounting(source), two(web))).toMatchObject([{ value: 2 }]),
  );
});

describe('a fix spares the neighbours', () => {
  const labelled = (name: string, replicas: number) =>
    deployment({ name, replicas, labels: { app: name, team: 'a' } });
  const [web, api] = [labelled('web', 2), labelled('api', 2)];
  const shared = pdb({ selector: { matchLabels: { team: 'a' } }, maxUnavailable: 0 }, 'team');

  it('does not loosen a budget that keeps a VPA from breaking an invariant, with or without a policy', () => {
    const objects = [web, api, shared, policy(web), vpa(api), two(api)];
    expect(editsOf(web, api, shared, policy(web))).toMatchObject([{ object: { name: 'team' } }]);
    expect(check(...objects)).toEqual([expect.not.objectContaining({ fix: expect.anything() })]);
    const request = { ...CIRCUMSTANCES, namespace: 'shop', manifests: manifestsOf(objects) };
    const [condition] = verifyNamespace(request, BUDGET).values();
    expect(condition).toMatchObject({ holds: false, message: expect.not.stringContaining('Fix:') });
  });

  it("does not trade a neighbour's blocked restart for a broken invariant", () => {
    const actions = [{ name: 'restart', restart: { order: 'EvictFirst' } }];
    const manifests = manifestsOf([
      labelled('web', 1),
      labelled('api', 3),
      two(api),
      shared,
      policy(web, { targets: [all('Deployment')], actions }),
    ]);
    const fixes = findingsOf(manifests).flatMap(({ fix }) => fix ?? []);
    const after = fixes.flatMap(({ edits }) => findingsOf(applyEdits(manifests, edits)));
    expect(fixes).not.toEqual([]);
    expect(after).not.toContainEqual(
      expect.objectContaining({ rule: 'InvariantBroken', level: 'warning' }),
    );
  });

  it('does not loosen a budget that keeps a restart from breaking an invariant', () => {
    const actions = [{ name: 'restart', restart: { order: 'EvictFirst' } }];
    const scaler = hpa(web, 2, 4, { metrics: [{ type: 'Pods' }] });
    const own = labelled('web', 2);
    const findings = check(own, scaler, two(own), shared, policy(own, { actions }));
    const budgets = findings.filter(({ rule }) => rule === 'BudgetAllowsNothing');
    expect(budgets.map(({ fix }) => fix)).toEqual([undefined]);
  });

  it("does not delete a neighbour's only budget", () => {
    const db = statefulSet({ replicas: 3, labels: { app: 'web', team: 'a' } });
    const budgets = [
      pdb({ maxUnavailable: 1 }),
      { ...shared, spec: { ...shared.spec, maxUnavailable: 1 } },
    ];
    expect(editsOf(db, api, ...budgets, policy(db))).toMatchObject([
      { object: { name: 'web' }, path: [] },
    ]);
  });

  it('changes a ClusterHealingPolicy only when all namespaces were read', () => {
    const spec = {
      namespaceSelector: {},
      safety: { budgets: [{ name: 'none', max: 0, scope: 'Policy' }] },
    };
    const manifests = manifestsOf([web, { ...policy(web, spec), kind: 'ClusterHealingPolicy' }]);
    const hasFix = (isPartial: boolean) =>
      findingsOf(manifests, isPartial).map(({ fix }) => fix !== undefined);
    expect([hasFix(false), hasFix(true)]).toEqual([[true], [false]]);
  });
});

it('suggests no fix after which a full check warns of more, or data is multiplied', async () => {
  const member = (name: string) =>
    fc
      .record({
        replicas: fc.integer({ min: 1, max: 3 }),
        hasData: fc.boolean(),
        extras: fc.subarray([0, 1, 2, 3]),
      })
      .map(({ replicas, hasData, extras }) => {
        const spec = { name, replicas, labels: { app: name, team: 'a' } };
        const own = hasData ? statefulSet({ ...spec, volumeClaimTemplates }) : deployment(spec);
        const around = [
          vpa(own),
          hpa(own, replicas, 4, { metrics: [{ type: 'Pods' }] }),
          invariant(own, { minReady: { replicas: 2 } }, name),
          pdb({ selector: { matchLabels: { app: name } }, minAvailable: 2 }, name),
        ];
        return [own, ...around.filter((_, index) => extras.includes(index))];
      });
  const selector = { matchLabels: { team: 'a' } };
  const budget = fc.subarray([{ maxUnavailable: 0 }, { minAvailable: 4 }], { maxLength: 1 });
  const restart = fc.constantFrom({}, { order: 'EvictFirst' });
  const warningsOf = (manifests: readonly Manifest[]) =>
    findingsOf(manifests)
      .filter(({ level }) => level === 'warning')
      .flatMap(({ rule, workloads }) => workloads.map((id) => `${rule} ${objectText(id)}`));
  await fc.assert(
    fc.property(member('web'), member('api'), budget, restart, (web, api, budgets, restart) => {
      const targets = ['Deployment', 'StatefulSet'].map(all);
      const manifests = manifestsOf([
        ...web,
        ...api,
        ...budgets.map((each) => pdb({ selector, ...each }, 'team')),
        policy(deployment(), { targets, actions: [{ name: 'restart', restart }] }),
      ]);
      const stateful = manifests
        .filter(({ id }) => id.kind === 'StatefulSet')
        .map(({ id }) => id.name);
      const findings = findingsOf(manifests);
      // A note counts as known, and a warning on a budget may hide behind one with a counterexample.
      const known = findings.flatMap(({ rule, workloads }) =>
        workloads.map((id) => `${rule} ${objectText(id)}`),
      );
      for (const { fix: { edits = [] } = {} } of findings.filter(({ fix }) => fix)) {
        const added = warningsOf(applyEdits(manifests, edits)).filter(
          (each) => !known.includes(each),
        );
        expect(added.filter((each) => !each.startsWith('BudgetAllowsNothing'))).toEqual([]);
        const sizes = edits.filter(
          ({ path, value }) => value && /^(min)?replicas$/i.test(String(path.at(-1))),
        );
        expect(sizes.filter(({ object }) => stateful.includes(object.name))).toEqual([]);
      }
    }),
    { numRuns: ofLength(4, 300) },
  );
}, 600_000);
