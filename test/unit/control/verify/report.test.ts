// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { verifyNamespace } from '../../../../src/control/verify/condition.ts';
import { type Field, pathText } from '../../../../src/control/verify/finding.ts';
import { applyEdits } from '../../../../src/control/verify/manifest.ts';
import { checkManifests } from '../../../../src/control/verify/report.ts';
import { PLANTED_FAULTS, type PlantedFault } from '../../../fixtures/planted-faults.ts';
import {
  application,
  CIRCUMSTANCES,
  deployment,
  hpa,
  invariant,
  manifestsOf,
  pdb,
  policy,
  quorumPolicy,
  type Raw,
  reportOf,
  scaledObject,
  scalingPolicy,
  spreadBy,
  statefulSet,
  vpa,
  withMetadata,
} from '../../../fixtures/verified-objects.ts';
import { ofLength } from '../../../length.ts';

const [web, db] = [deployment(), statefulSet()];
const planted = Object.entries<PlantedFault>(PLANTED_FAULTS);
const check = (...objects: readonly Raw[]) => reportOf(manifestsOf(objects));
const warningsOf = (manifests: Parameters<typeof reportOf>[0]) =>
  reportOf(manifests).findings.filter(({ level }) => level === 'warning');

const example = parse(
  readFileSync(join(import.meta.dirname, '../../../../examples/policies/recommended.yaml'), 'utf8'),
) as Raw;
const recommended = withMetadata(example, { namespace: 'shop' });

describe('planted faults', () => {
  it.each(planted)('%s: is found, and its fix and its twin are clean', (_, fault) => {
    const manifests = manifestsOf(fault.objects(false));
    const { verdict, findings } = reportOf(manifests);
    expect(verdict).toBe('Violated');
    expect(findings).toMatchObject([{ rule: fault.rule, level: 'warning' }]);
    const edits = findings[0]?.fix?.edits ?? [];
    expect(edits.map(({ object, path }) => `${object.kind} ${pathText(path)}`)).toEqual(fault.fix);
    expect(reportOf(applyEdits(manifests, edits)).verdict).toBe('Holds');
    expect(check(...fault.objects(true))).toMatchObject({ verdict: 'Holds', findings: [] });
  });

  it.each(planted)('%s: a search that is cut short is never a pass', (_, fault) => {
    const manifests = manifestsOf(fault.objects(false));
    for (const maxStates of [1, 3])
      expect(reportOf(manifests, maxStates).verdict).not.toBe('Holds');
  });

  it('shows where the loop of an oscillation begins', () => {
    const objects = [deployment({ replicas: 4 }), hpa(web, 4, 10), application()];
    const { steps = [], loopStart } = check(...objects).findings[0]?.counterexample ?? {};
    const actors = ['Deployment web', 'Environment', 'HPA web', 'Argo CD'];
    expect([steps.map(({ actor }) => actor), loopStart]).toEqual([actors, 2]);
  });

  it('moves a number no further than needed', () => {
    const objects = [
      web,
      hpa(web, 1, 100),
      invariant(web, { replicasWithin: { min: 7, max: 43 } }),
    ];
    const values = check(...objects).findings.map(({ fix }) =>
      fix?.edits.map(({ value }) => value),
    );
    expect(values).toEqual([[7], [43]]);
  });

  it('offers no fix that harms another workload', () => {
    // Without the order, the restart of `api` would start a fourth pod, which its invariant forbids.
    const [three, api] = [deployment({ replicas: 3 }), deployment({ name: 'api', replicas: 3 })];
    const { findings } = check(
      three,
      api,
      invariant(api, { cel: { expression: 'pods.size() <= 3' } }, 'no-surge'),
      invariant(web, { minReady: { replicas: 3 } }),
      policy(web, {
        targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
        actions: [{ name: 'restart', restart: { order: 'EvictFirst' } }],
      }),
    );
    expect(findings).toMatchObject([
      { fix: { edits: [{ path: ['spec', 'replicas'], value: 4 }] } },
    ]);
  });

  it('reports one cause once, with all its workloads', () => {
    const budgets = [{ name: 'none', max: 0, scope: 'Policy' }];
    const targets = [{ name: 'all', kind: 'Deployment', selector: {} }];
    const objects = [
      web,
      deployment({ name: 'api' }),
      policy(web, { targets, safety: { budgets } }),
    ];
    expect(check(...objects).findings).toMatchObject([
      { rule: 'Unhealable', workloads: [{ name: 'web' }, { name: 'api' }] },
    ]);
  });
});

describe('a risk that lies in the size of a group', () => {
  const zones = spreadBy('topology.kubernetes.io/zone');
  it.each([
    [
      'a lost pod during a restart of three voters',
      [statefulSet({ replicas: 3, pod: spreadBy() }), quorumPolicy(db)],
      'QuorumLost',
      5,
    ],
    [
      'a lost zone during a restart of five',
      [statefulSet({ replicas: 5, pod: zones }), quorumPolicy(db)],
      'QuorumLost',
      9,
    ],
    [
      'no replica to spare for a fault',
      [statefulSet({ replicas: 3 }), policy(db), invariant(db, { minReady: { replicas: 2 } })],
      'InvariantBroken',
      4,
    ],
    ['a single replica under a policy for everything', [db, recommended], 'Unhealable', 3],
  ])('is a note: %s', (_, objects, rule, replicas) => {
    const { verdict, findings } = check(...objects);
    expect(verdict).toBe('Holds');
    expect(findings[0]).toMatchObject({
      rule,
      level: 'note',
      fix: { edits: [{ value: replicas }] },
    });
  });

  it('is a warning where a policy names the workload that it can never heal', () => {
    expect(check(db, policy(db)).findings).toMatchObject([
      { rule: 'Unhealable', level: 'warning' },
    ]);
  });

  it('is fixed together with a risk that the fix would uncover', () => {
    const manifests = manifestsOf([
      statefulSet({ replicas: 3 }),
      quorumPolicy(db),
      policy(db, { triggers: [{ name: 'errors', errorRate: {} }] }, 'other'),
    ]);
    const [note] = reportOf(manifests).findings;
    expect(note).toMatchObject({ level: 'note', fix: { edits: [{ value: 5 }, {}] } });
    expect(reportOf(applyEdits(manifests, note?.fix?.edits ?? [])).findings).toEqual([]);
  });

  it('notes a leader that nothing moves', () => {
    const restartOnly = quorumPolicy(db, { actions: policy(db).spec.actions });
    expect(
      check(statefulSet({ replicas: 5, pod: spreadBy() }), restartOnly).findings,
    ).toMatchObject([
      { rule: 'Unhealable', level: 'note', fix: { edits: [{ value: { moveLeader: {} } }] } },
    ]);
  });
});

describe('ordinary manifests', () => {
  const fixed = deployment({ replicas: 2 });
  const memoryOnly = {
    containerPolicies: [{ containerName: '*', controlledResources: ['memory'] }],
  };
  const ignoreDifferences = [{ kind: 'Deployment', jsonPointers: ['/spec/replicas'] }];
  const named = { advanced: { horizontalPodAutoscalerConfig: { name: 'web' } } };
  const volumeClaimTemplates = [{ metadata: { name: 'data' } }];
  it.each([
    ['one replica with a budget', [web, pdb({ minAvailable: 1 })]],
    [
      'a budget that allows nothing, where the replacement starts first',
      [fixed, pdb({ maxUnavailable: 0 })],
    ],
    [
      'an HPA, a budget and an invariant',
      [
        web,
        hpa(web, 2, 50),
        pdb({ minAvailable: '50%' }),
        invariant(web, { minReady: { replicas: 2 } }),
      ],
    ],
    [
      'a database',
      [statefulSet({ replicas: 3, volumeClaimTemplates }), pdb({ maxUnavailable: 1 })],
    ],
    ['a single database', [statefulSet({ volumeClaimTemplates }), pdb({ maxUnavailable: 1 })]],
    ['the strategy Recreate', [deployment({ strategy: { type: 'Recreate' } })]],
    [
      'a VPA that only recommends',
      [web, hpa(web, 1, 5), vpa(web, { updatePolicy: { updateMode: 'Off' } })],
    ],
    [
      'a VPA for memory beside an HPA for CPU',
      [web, hpa(web, 1, 5), vpa(web, { resourcePolicy: memoryOnly })],
    ],
    [
      'Argo CD that ignores the replicas',
      [fixed, hpa(web, 3, 5), application({ ignoreDifferences })],
    ],
    ['Argo CD without self-heal', [fixed, hpa(web, 3, 5), application({ syncPolicy: {} })]],
    ['a ScaledObject that takes over an HPA', [web, hpa(web, 1, 5), scaledObject(web, named)]],
    ['autoscale over KEDA that idles', [web, scaledObject(web), scalingPolicy(web)]],
    [
      'a floor that keeps an invariant',
      [
        web,
        hpa(web, 1, 9),
        scalingPolicy(web, { minReplicas: 3 }),
        invariant(web, { minReady: { replicas: 3 } }),
      ],
    ],
    [
      'a workload that is switched off',
      [deployment({ replicas: 0 }), invariant(web, { minReady: { replicas: 1 } })],
    ],
    [
      'a protected workload',
      [
        withMetadata(db, { labels: { 'homeostat.dev/protected': 'true' } }),
        pdb({ maxUnavailable: 0 }),
      ],
    ],
    ['spread over zones', [deployment({ replicas: 3 }), invariant(web, { noSingleZone: {} })]],
    [
      'a policy for nights',
      [
        fixed,
        policy(web, {
          priority: 1,
          windows: [{ name: 'night', kind: 'allow', schedule: '0 2 1 * *', duration: '1h' }],
        }),
      ],
    ],
  ])('have no warning under the recommended policy: %s', (_, objects) => {
    expect(warningsOf(manifestsOf([...objects, recommended]))).toEqual([]);
  });

  it('takes a live workload at its maximum for one that autoscale can scale down', () => {
    const live = withMetadata(deployment({ replicas: 5 }), { uid: 'a' });
    expect(check(live, scalingPolicy(web, { maxReplicas: 5 })).findings).toEqual([]);
  });

  it('keeps namespaces apart', () => {
    const elsewhere = withMetadata(pdb({ maxUnavailable: 0 }), { namespace: 'bank' });
    expect(check(statefulSet({ replicas: 3 }), policy(db), elsewhere).findings).toEqual([]);
  });

  it('applies a ClusterHealingPolicy only in the namespaces that it selects', () => {
    const namespaceSelector = { matchLabels: { healed: 'yes' } };
    const everywhere = { ...policy(db, { namespaceSelector }), kind: 'ClusterHealingPolicy' };
    const verdictWith = (healed: string) => {
      const metadata = { name: 'shop', labels: { healed } };
      return check(db, everywhere, { apiVersion: 'v1', kind: 'Namespace', metadata, spec: {} })
        .verdict;
    };
    expect([verdictWith('yes'), verdictWith('no')]).toEqual(['Violated', 'Inconclusive']);
  });
});

describe('what is not explored', () => {
  it('names the rules that need telemetry, and still checks their part about pods', () => {
    const expression = 'requests.errorRate < 0.01 && replicas >= 2';
    const { findings, workloads } = check(
      web,
      policy(web),
      hpa(web, 1, 5),
      invariant(web, { maxErrorRate: { rate: '1%' } }, 'errors'),
      invariant(web, { cel: { expression } }, 'both'),
    );
    expect(workloads[0]?.notExplored.map(({ object }) => object.name)).toEqual(['errors', 'both']);
    expect(findings).toMatchObject([{ rule: 'InvariantBroken', object: { name: 'both' } }]);
  });

  it('names a temporal rule', () => {
    const temporal = { never: 'replicas < 2', longerThan: '30s' };
    expect(check(web, policy(web), invariant(web, { temporal }))).toMatchObject({
      findings: [],
      workloads: [{ notExplored: [{ object: { name: 'rule' } }] }],
    });
  });

  it('does not hold a rule about real nodes against the nodes of the model', () => {
    const cel = { expression: 'pods.all(p, p.spec.nodeName.startsWith("gpu-"))' };
    expect(check(web, policy(web), invariant(web, { cel }))).toMatchObject({
      findings: [],
      workloads: [{ notExplored: [{ object: { name: 'rule' } }] }],
    });
  });

  it('is inconclusive when the time is over, or the workload is too large', () => {
    const budget = { maxStates: 1_000, isOverdue: () => true };
    const manifests = manifestsOf([web, policy(web)]);
    expect(checkManifests(manifests, CIRCUMSTANCES, budget).verdict).toBe('Inconclusive');
    expect(check(deployment({ replicas: 2 ** 31 - 1 }), policy(web)).verdict).toBe('Inconclusive');
    expect(check(web, policy(web), hpa(web, 1, 2 ** 31 - 1)).verdict).toBe('Holds');
  });

  it.each([{ restart: null }, { hibernate: {} }])(
    'leaves out a policy with the step %j',
    (step) => {
      const actions = [{ name: 'unknown', ...step }];
      expect(check(web, policy(web, { actions }))).toEqual({
        ...check(web),
        unchecked: [expect.objectContaining({ cause: 'Unreadable' })],
      });
      const manifests = manifestsOf([web, policy(web, { actions })]);
      const budget = { maxStates: 1_000, isOverdue: () => false };
      const conditions = verifyNamespace(
        { ...CIRCUMSTANCES, namespace: 'shop', manifests },
        budget,
      );
      expect([...conditions.values()]).toMatchObject([{ holds: null }]);
    },
  );

  it('counts the kinds that it skips', () => {
    const other = { ...web, apiVersion: 'example.com/v1' };
    const map = { ...web, apiVersion: 'v1', kind: 'ConfigMap' };
    expect(check(other, map, map).skipped).toEqual({ Deployment: 1, ConfigMap: 2 });
  });
});

const pathsIn = (node: unknown, path: Field['path'] = []): readonly Field['path'][] =>
  typeof node === 'object' && node !== null
    ? Object.entries(node).flatMap(([key, child]) => {
        const next = [...path, Array.isArray(node) ? Number(key) : key];
        return [next, ...pathsIn(child, next)];
      })
    : [];

it(
  'gives a verdict whatever a field holds',
  async () => {
    const values = [undefined, null, -1, 0, 1.5, 1e12, '', 'x', '200%', true, [], [null], {}];
    const junk = fc.constantFrom<unknown>(...values, {
      matchExpressions: [null, { key: 'a', values: 1 }],
    });
    const inputs = planted.map(([, fault]) => manifestsOf(fault.objects(false)));
    await fc.assert(
      fc.property(
        fc.constantFrom(...inputs),
        fc.noBias(fc.nat()),
        junk,
        (manifests, pick, value) => {
          const fields = manifests.flatMap(({ id, raw }) =>
            pathsIn(raw).map((path) => ({ object: id, path })),
          );
          const edit = { ...(fields[pick % fields.length] as Field), value };
          expect(reportOf(applyEdits(manifests, [edit])).verdict).toMatch(
            /Holds|Violated|Inconclusive/,
          );
        },
      ),
      { numRuns: ofLength(150, 20_000) },
    );
  },
  ofLength(60_000, 600_000),
);
