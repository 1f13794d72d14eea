// SPDX-License-Identifier: Apache-2.0

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  CHANGE_KINDS,
  type ChangeKind,
  type WorkloadChange,
} from '../../../../../src/base/domain/diagnosis/change.ts';
import type {
  Candidate,
  FaultFacts,
  Role,
} from '../../../../../src/base/domain/diagnosis/changes/facts.ts';
import {
  suspectsAmong,
  verdictsOn,
} from '../../../../../src/base/domain/diagnosis/changes/verdict.ts';
import type { OutageReason } from '../../../../../src/base/domain/evidence/outage.ts';

const FAULT: FaultFacts = {
  onsetMs: 30_000,
  untilMs: 60_000,
  kind: 'Code',
  isConfirmed: true,
  detectors: ['Latency'],
};

const changed = (
  kind: ChangeKind,
  name: string,
  role: Role,
  more: Partial<WorkloadChange> = {},
): Candidate => ({
  role,
  workload: { kind: 'Deployment', namespace: 'shop', name: role },
  change: {
    kind,
    object: { kind, namespace: 'shop', name },
    operation: 'Updated',
    fields: [],
    manager: '',
    atMs: 0,
    effectiveMs: 0,
    lagMs: 0,
    ...more,
  },
});

const release = changed('Template', 'web', 'cause', { fields: [{ path: 'image' }] });
const cordon = (how: 'added' | 'removed') =>
  changed('Node', how, 'cause', { fields: [{ path: 'spec.unschedulable', how }] });
const annotation = changed('Settings', 'lb', 'cause', {
  fields: [{ path: 'metadata.annotations.timeout' }],
});
const relabeled = changed('Settings', 'lb', 'cause', {
  fields: [{ path: 'metadata.labels.helm.sh/chart' }],
});
const origin = { kind: 'Helm', namespace: 'shop', name: 'shop' } as const;
const helm = changed('Release', 'shop', 'cause', { origin });
const secret = changed('Secret', 'login', 'cause', { loadedMs: 25_000 });
const { lagMs: _, ...unmounted } = changed('Secret', 'login', 'cause').change;
const unreadSecret = { ...secret, change: unmounted };
const scaledDown = (manager: string) =>
  changed('Replicas', 'web', 'cause', {
    manager,
    fields: [{ path: 'spec.replicas', from: '6', to: '1' }],
  });
const outage = (reason: OutageReason) => ({ kind: 'Unavailable', outage: { reason } }) as const;

it.each<[string, Partial<FaultFacts>, readonly Candidate[], readonly string[]]>([
  [
    'its deleted Service before a release that only the time points to',
    { kind: 'Rollout', isConfirmed: false, detectors: ['ErrorRate'] },
    [release, changed('Service', 'cause', 'cause', { operation: 'Deleted', atMs: 25_000 })],
    ['cause', 'web'],
  ],
  [
    'a flag and its file',
    { kind: 'Configuration' },
    [
      changed('Flag', 'sale', 'cause'),
      changed('ConfigMap', 'flagd', 'other'),
      changed('ConfigMap', 'mail', 'other'),
    ],
    ['sale', 'flagd'],
  ],
  [
    'no setting of a caller whose callee is only slow',
    { kind: 'Upstream' },
    [changed('ConfigMap', 'web', 'caller')],
    [],
  ],
  [
    'a route when requests stop',
    { detectors: ['RequestRate'] },
    [changed('Route', 'web', 'cause')],
    ['web'],
  ],
  [
    'the deleted Service of a workload that has a symptom too',
    { isConfirmed: false },
    [changed('Service', 'cart', 'affected', { operation: 'Deleted' })],
    ['cart'],
  ],
  [
    'the Service whose edit ended the calls, and not an earlier setting of their caller',
    { kind: 'Configuration', errors: ['Unreachable'], called: ['cart'] },
    [
      changed('ConfigMap', 'web', 'cause'),
      changed('Service', 'cart', 'callee', {
        atMs: 29_000,
        fields: [{ path: 'spec.selector.app' }],
      }),
    ],
    ['cart'],
  ],
  [
    "no edit of another workload's Service after requests became slow",
    { kind: 'Slow', isConfirmed: false },
    [changed('Service', 'db', 'other', { atMs: 55_000, fields: [{ path: 'spec.ports' }] })],
    [],
  ],
  ['a route when nothing says why requests fail', {}, [changed('Route', 'web', 'cause')], ['web']],
  ['a field that no rule knows', {}, [annotation, helm], ['lb']],
  [
    'a release, and not the rest of its revision',
    { isConfirmed: false },
    [annotation, helm, release],
    ['web'],
  ],
  ['a Helm revision of which nothing else is seen', {}, [relabeled, helm], ['shop']],
  [
    'no Helm revision whose release is cleared',
    { release: 'Cleared' },
    [{ ...release, change: { ...release.change, origin } }, helm],
    [],
  ],
  ['no field that was changed minutes before', { onsetMs: 150_000 }, [annotation, helm], []],
  ['no revision when one replica of several fails', { affectsOnePod: true }, [annotation], []],
  ['no revision when a volume is full', { kind: 'Volume', isConfirmed: false }, [release], []],
  [
    'no new image when the network is at fault',
    { kind: 'Network', detectors: ['ErrorRate'] },
    [release],
    [],
  ],
  ['no revision when a database is at fault', { kind: 'Database' }, [annotation], []],
  ['a Secret that new pods have read', outage('Crashing'), [secret], ['login']],
  ['no Secret that no container has read', outage('Crashing'), [unreadSecret], []],
  ['a new image, and not the Secret beside it', outage('Crashing'), [secret, release], ['web']],
  [
    'an autoscaler when the pods lack CPU',
    { kind: 'Cpu' },
    [changed('Autoscaler', 'web', 'cause')],
    ['web'],
  ],
  ['the replicas that a deploy took away', {}, [scaledDown('helm')], ['web']],
  [
    'the replicas that a manifest has dropped',
    {},
    [
      scaledDown(''),
      changed('Autoscaler', 'new', 'cause', { operation: 'Created', manager: 'helm' }),
    ],
    ['web'],
  ],
  ['no scaling by an unknown manager', {}, [scaledDown('')], []],
  ['no scaling by an autoscaler', {}, [scaledDown('kube-controller-manager')], []],
  ['the deploy of a caller', {}, [{ ...release, role: 'caller' }], ['web']],
  [
    'no deploy of a caller whose callee is down',
    { isDown: true },
    [{ ...release, role: 'caller' }],
    [],
  ],
  [
    'a deploy in the same Helm release',
    {},
    [{ ...release, role: 'other', sharesRelease: true }],
    ['web'],
  ],
  ['no unrelated deploy', { isConfirmed: false }, [{ ...release, role: 'other' }], []],
  [
    'the cordon, and not the release that met it',
    outage('NodesCordoned'),
    [release, cordon('added'), cordon('removed')],
    ['added'],
  ],
  ['no release when a node is lost', outage('NodeLost'), [release], []],
  ['no release that the analysis has cleared', {}, [release], []],
])('marks %s', (_, fault, candidates, names) => {
  expect(
    suspectsAmong(verdictsOn(candidates, { ...FAULT, ...fault }), FAULT).map(
      ({ change }) => change.object.name,
    ),
  ).toEqual(names);
});

const edit = changed('ConfigMap', 'web', 'cause');
const ofCallee = { ...release, role: 'callee', servingMs: 25_000 } as const;
const deletion = changed('Service', 'cart', 'other', { operation: 'Deleted' });
const missing = (kind: string) =>
  ({ outage: { reason: 'ConfigMissing', object: { kind, name: 'web' } } }) as const;

it.each<[string, Partial<FaultFacts>, Candidate]>([
  ['NotWhatPodsDifferIn', outage('Crashing'), { ...edit, pods: 'HealthyHaveIt' }],
  ['LeadsToReason', missing('ConfigMap'), { ...edit, pods: 'HealthyHaveIt' }],
  ['OtherReason', missing('Secret'), edit],
  ['ReleaseMetReason', { ...outage('QuotaExceeded'), kind: 'Rollout' }, release],
  ['ServerState', { errors: ['ServerState'] }, edit],
  ['Revision', { errors: ['ServerState'] }, { ...edit, pods: 'FailedAtOnce' }],
  ['ServerState', { errors: ['StoppedListening'] }, edit],
  [
    'Revision',
    { errors: ['StoppedListening'] },
    changed('ConfigMap', 'web', 'cause', { loadedMs: 25_000 }),
  ],
  ['Outlasted', { outlastedMs: 100_000 }, { ...edit, undoneMs: 90_000 }],
  ['Revision', { outlastedMs: 80_000 }, { ...edit, undoneMs: 90_000 }],
  ['CalleeChanged', {}, ofCallee],
  ['CalleeChanged', {}, { ...ofCallee, role: 'other', isAddressed: true, servingMs: 55_000 }],
  ['OnlyTime', {}, { ...ofCallee, role: 'other' }],
  [
    'BadStatements',
    { kind: 'Database', errors: ['BadStatement'] },
    { ...ofCallee, role: 'caller' },
  ],
  ['OnlyTime', { kind: 'Database', errors: ['ServerState'] }, { ...ofCallee, role: 'caller' }],
  ['OnlyTime', { affectsOnePod: true }, ofCallee],
  ['Revision', { ...outage('NotReady'), detectors: ['Unavailable'] }, ofCallee],
  ['OnlyTime', { ...outage('NotReady'), detectors: ['Unavailable'], lacksOnePod: true }, ofCallee],
  ['OnlyTime', { onsetMs: 120_000 }, ofCallee],
  ['Revision', { isConfirmed: false }, deletion],
  ['OnlyTime', { isConfirmed: false }, { ...deletion, isUnrelated: true }],
  ['RemovesCallee', { kind: 'Dns', called: ['cart'] }, deletion],
])('decides by %s for %j', (check, fault, candidate) => {
  expect(verdictsOn([candidate], { ...FAULT, ...fault })).toMatchObject([{ check }]);
});

it.each<[boolean, number, Partial<FaultFacts>]>([
  [true, 0, {}],
  [false, -60_000, {}],
  [false, 0, { affectsOnePod: true }],
  [false, 0, { errors: ['LoginRefused'] }],
  [false, 0, { kind: 'Slow' }],
])(
  'suspects a release (%s) whose migration ended at %d ms, for %j',
  (isSuspect, endedMs, fault) => {
    const fields = [
      { path: 'spec.template.spec.containers[app].image', from: 'web:1', to: 'web:2' },
    ];
    const jobs = [
      { name: 'migrate', images: ['web:2'], releases: [], createdMs: -90_000, endedMs },
    ];
    const [found] = verdictsOn([changed('Template', 'web', 'cause', { fields })], {
      ...FAULT,
      jobs,
      ...fault,
    });
    expect(found?.check === 'SinceMigration').toBe(isSuspect);
  },
);

it.each(['Settings', 'Autoscaler', 'Secret', 'Release'] as const)(
  'does not let a change of the kind %s compete with a proven release',
  (kind) => {
    const other = changed(kind, 'other', 'cause');
    const proven = verdictsOn([other, release], { ...FAULT, kind: 'Rollout', release: 'Cause' });
    expect(suspectsAmong(proven, FAULT)).toMatchObject([{ check: 'ReleaseContrast' }]);
    expect(verdictsOn([other], { ...FAULT, symptom: 'Memory' })).toMatchObject([
      { verdict: 'Cleared' },
    ]);
  },
);

it('never suspects a change that came after the fault, or that healthy pods have too', async () => {
  const candidate = fc
    .tuple(
      fc.constantFrom(...(Object.keys(CHANGE_KINDS) as ChangeKind[])),
      fc.constantFrom('cause', 'caller', 'callee', 'affected', 'other'),
      fc.record({
        atMs: fc.integer({ min: -200_000, max: 200_000 }),
        operation: fc.constantFrom('Created', 'Updated', 'Deleted'),
      }),
      fc.constantFrom(undefined, 'HealthyHaveIt'),
    )
    .map(([kind, role, more, pods]) => ({ ...changed(kind, role, role, more), pods }));
  const fault = fc.record({
    kind: fc.constantFrom('Code', 'Rollout', 'Configuration', 'Silent'),
    isConfirmed: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(candidate), fault, (all, own) =>
      suspectsAmong(verdictsOn(all, { ...FAULT, ...own }), FAULT).every(
        ({ change, pods }) => change.atMs <= FAULT.untilMs && pods === undefined,
      ),
    ),
    { seed: 1 },
  );
});
