// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { ChangeKind, WorkloadChange } from '../../../../../src/base/domain/change.ts';
import {
  type Candidate,
  type Fault,
  type Role,
  suspectsOf,
} from '../../../../../src/control/healing/changes/suspects.ts';

const FAULT: Fault = {
  onsetMs: 30_000,
  detectedMs: 60_000,
  kind: 'Code',
  isConfirmed: true,
  release: undefined,
  outage: undefined,
  detectors: ['Latency'],
  isLoginRefused: false,
  isUnreachable: false,
  quoted: new Set(),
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
const outage = (reason: string) => ({ kind: 'Unavailable', outage: { reason } });

it.each<[string, Partial<Fault>, readonly Candidate[], readonly string[]]>([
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
  ['no route when the program fails', {}, [changed('Route', 'web', 'cause')], []],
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
    suspectsOf(candidates, { ...FAULT, ...fault }).map(({ change }) => change.object.name),
  ).toEqual(names);
});
