// SPDX-License-Identifier: Apache-2.0

import { expect, it } from 'vitest';
import { rollback } from '../../../../../../../src/control/healing/actions/undo/rollback/action.ts';
import { leftOfDeploy } from '../../../../../../../src/control/healing/actions/undo/rollback/other-half.ts';
import {
  leftBehind,
  preconditions,
} from '../../../../../../../src/control/healing/actions/undo/rollback/preconditions.ts';
import { ownerStep } from '../../../../../../../src/control/healing/diagnose/changes/owner-command.ts';
import {
  planRollback,
  type RollbackPlan,
} from '../../../../../../../src/control/healing/diagnose/release/revisions.ts';
import { askedText } from '../../why-ask.ts';
import { released } from './released.ts';

const atMs = released().nowMs - 120_000;
const edit = {
  kind: 'ConfigMap',
  object: { kind: 'ConfigMap', name: 'web' },
  fields: [{ path: 'data.URL' }],
  manager: 'helm',
  atMs,
};
const row = {
  type: 'ConfigMap',
  ...edit.object,
  manager: 'helm',
  time: new Date(atMs - 30_000).toISOString(),
};
const sum = { 'checksum/config': 'b' };

it.each<[string, object, object, string?]>([
  ['an edit in the same deploy', { changes: [edit] }, {}, 'NoWayBack'],
  ['a suspect that an earlier leader saw', { suspects: [row] }, {}, 'NoWayBack'],
  [
    'an edit by an early hook',
    { changes: [{ ...edit, atMs: atMs - 300_000 }] },
    sum,
    'PartialUndo',
  ],
  ['the checksum of an unreadable ConfigMap', { knowsConfigMaps: false }, sum, 'PartialUndo'],
  [
    'a suspect that another tool wrote at the same time',
    { suspects: [{ ...row, manager: 'kubectl', time: new Date(atMs).toISOString() }] },
    {},
    'NoWayBack',
  ],
  ['the checksum of a Secret', {}, { 'checksum/secret': 'b' }, 'PartialUndo'],
  ['the checksum of an unchanged ConfigMap', {}, sum],
  ['an earlier deploy', { changes: [{ ...edit, atMs: atMs - 300_000 }] }, {}],
  [
    'a key that the previous pods do not read',
    { changes: [{ ...edit, fields: [{ path: 'data.NEW' }] }] },
    {},
  ],
  ['a reverted edit', { changes: [edit, { ...edit, manager: 'homeostat', atMs: atMs + 1 }] }, {}],
])('a rollback beside %s', (_, deploy, annotations, reason = undefined) => {
  const facts = {
    ...released({
      manager: 'helm',
      releases: [
        ['one', 600],
        ['two', 2, annotations],
      ],
    }),
    deploy: { changes: [], suspects: [], knowsConfigMaps: true, ...deploy },
  };
  const env = ['configMapKeyRef', 'secretKeyRef'].map((name) => ({
    name,
    valueFrom: { [name]: { name: 'web', key: 'URL' } },
  }));
  for (const each of Object(facts.read).revisions) each.spec.template.spec.containers[0].env = env;
  // With a checksum to keep, the rollback asks and names what it leaves. Without one it is refused.
  const refusal = preconditions.find(({ objection }) => objection(facts) !== null);
  const leaves = leftOfDeploy(planRollback(facts) as RollbackPlan, facts) && 'PartialUndo';
  expect(refusal?.reason ?? leaves).toBe(reason);
});

it.each([
  [undefined, true, 'two', 'NoWayBack'],
  [undefined, true, 'one', undefined],
  [undefined, false, 'two', 'NoWayBack'],
  ['Allow', false, 'two', undefined],
  ['Refuse', true, 'two', 'NoWayBack'],
  ['Refuse', true, 'one', undefined],
])(
  'a rollback with `afterMigration: %s`, a contrast (%s) and serving pods of %s',
  (afterMigration, isCause, templateHash, reason) => {
    const { release, target, ...rest } = released();
    const jobs = [{ name: 'migrate', images: ['two'], createdMs: atMs, releases: [] }];
    const facts = {
      ...rest,
      target,
      ...(isCause && { release }),
      peers: [{ ...target, templateHash }],
      policyParams: { afterMigration },
      deploy: { changes: [], suspects: [], knowsConfigMaps: true, jobs },
    };
    expect(preconditions.find(({ objection }) => objection(facts) !== null)?.reason).toBe(reason);
    const isAutomatic = reason === undefined && leftBehind(facts).length === 0;
    expect(isAutomatic).toBe(afterMigration === 'Allow' || templateHash === 'one');
  },
);

it.each([
  [undefined, { startedAtMs: atMs - 100_000 }, 'NoWayBack'],
  [undefined, { restartCount: 1 }, 'NoWayBack'],
  [undefined, {}, 'NoWayBack'],
  ['Refuse', {}, 'NoWayBack'],
  ['Allow', { startedAtMs: atMs - 100_000 }, undefined],
])(
  'a proven release with `afterMigration: %s`, on a member with %j',
  (afterMigration, run, reason) => {
    const usual = released();
    for (const { spec } of Object(usual.read).revisions)
      Object.assign(spec.template.spec.containers[0], { name: 'db', readinessProbe: {} });
    for (const [index, { spec }] of Object(usual.read).revisions.entries())
      spec.template.spec.containers[0].image = `postgres:${16 + index}`;
    const containers = [
      { ...usual.target.containers[0]!, name: 'db', startedAtMs: atMs, restartCount: 0, ...run },
    ];
    const facts = {
      ...usual,
      peers: [
        {
          ...usual.target,
          templateHash: 'two',
          writableVolume: 'data',
          containers,
        },
      ],
      policyParams: { afterMigration },
    };
    expect(preconditions.find(({ objection }) => objection(facts) !== null)?.reason).toBe(reason);
  },
);

it('warns an approver of a start on data that was slower than before', () => {
  const { release, target, ...rest } = released();
  const peers = [{ ...target, templateHash: 'two', claims: ['data'] }];
  expect(
    askedText(rollback, {
      ...rest,
      target,
      peers,
      release: { ...release!, slowerStartMs: 180_000 },
    }),
  ).toContain('3m');
});

const named = (prefix: string, name = 'a') => ({
  [`${prefix}name`]: name,
  [`${prefix}namespace`]: 'b',
});

it.each([
  ['helm', named('meta.helm.sh/release-'), 'helm rollback a REVISION -n b'],
  ['helm', named('meta.helm.sh/release-', 'a; true'), undefined],
  ['kubectl-set', named('meta.helm.sh/release-'), undefined],
  [
    'helm-controller',
    named('helm.toolkit.fluxcd.io/'),
    'flux reconcile helmrelease a -n b --with-source',
  ],
  [
    'kustomize-controller',
    named('kustomize.toolkit.fluxcd.io/'),
    'flux reconcile kustomization a -n b --with-source',
  ],
  [
    'argocd-controller',
    { 'argocd.argoproj.io/tracking-id': 'b_a:apps/Deployment:shop/web' },
    'argocd app sync b/a',
  ],
  ['kubectl-client-side-apply', {}, 'kubectl apply -n shop -f PREVIOUS_MANIFESTS'],
])('the command for a deploy by %s with %j', (manager, marks, command) => {
  expect(
    ownerStep({ metadata: { namespace: 'shop', labels: marks, annotations: marks } }, manager)
      ?.command,
  ).toBe(command);
});
