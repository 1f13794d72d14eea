// SPDX-License-Identifier: Apache-2.0
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { undoCommandOf } from '../../../../../../src/control/healing/diagnose/changes/undo-command.ts';
import { ADAPTERS } from '../../../../../../src/kubernetes/objects/changes/adapters.ts';
import {
  changesBetween,
  snapshotOf,
} from '../../../../../../src/kubernetes/objects/changes/snapshot.ts';

const TAINT = { key: 'a/b', effect: 'NoSchedule' };
const replacing = (kind: string, value: object) =>
  `patch|${kind}/x|-n|shop|--type=json|-p|${JSON.stringify([{ op: 'replace', path: '/spec', value }])}|`;

it.each([
  ['networkpolicies', undefined, {}, 'delete|networkpolicy/x|-n|shop|'],
  ['networkpolicies', { ingress: [{}] }, {}, replacing('networkpolicy', { ingress: [{}] })],
  ['networkpolicies', { ingress: Array(300).fill({}) }, {}, undefined],
  [
    'networkpolicies',
    { podSelector: {} },
    undefined,
    'create|-f|-|{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"x","namespace":"shop"},"spec":{"podSelector":{}}}\n',
  ],
  [
    'ingresses',
    { rules: [{ host: "'$(id)" }] },
    {},
    replacing('ingress', { rules: [{ host: "'$(id)" }] }),
  ],
  ['ingresses', {}, undefined, undefined],
  ['httproutes', { rules: [{ matches: [{ headers: [{ value: 'token' }] }] }] }, {}, undefined],
  [
    'resourcequotas',
    { hard: { 'requests.cpu': '4' } },
    { hard: { 'requests.cpu': '1', "'$HOME": '0' } },
    `patch|resourcequota/x|-n|shop|--type=merge|-p|{"spec":{"hard":{"requests.cpu":"4","'$HOME":null}}}|`,
  ],
  [
    'resourcequotas',
    { hard: { pods: '4' } },
    { hard: { pods: '1' }, scopes: ['a'] },
    replacing('resourcequota', { hard: { pods: '4' } }),
  ],
  ['nodes', {}, { taints: [TAINT] }, 'taint|nodes|x|a/b:NoSchedule-|'],
  ['nodes', {}, { unschedulable: true }, 'uncordon|x|'],
  ['nodes', { taints: [TAINT] }, {}, undefined],
  ['services', undefined, {}, undefined],
])(
  'undoes the change of %s from %j to %j with the arguments %s',
  (resource, from, to, expected) => {
    const [before, now] = [from, to].map((spec) => spec && snapshotOf(resource, { spec }));
    const object = { kind: ADAPTERS.get(resource)![0], namespace: 'shop', name: 'x' };
    const command = undoCommandOf(
      changesBetween(resource, object, [before, now], { atMs: 0 })[0]!.change,
    );
    const script = command && `kubectl() { printf '%s|' "$@"; cat; }; ${command}`;
    expect(script && String(execFileSync('bash', ['--norc', '-c', script], { input: '' }))).toBe(
      expected,
    );
  },
);

it.each([
  [{ 'node-role.kubernetes.io/control-plane': '' }, { unschedulable: true }],
  [{ 'node-role.kubernetes.io/controlplane': 'true' }, { taints: [TAINT] }],
  [{ 'node.kubernetes.io/microk8s-controlplane': 'x' }, { unschedulable: true }],
  [{ 'kubernetes.io/role': 'master' }, { unschedulable: true }],
  [{}, { taints: [{ ...TAINT, key: 'node-role.kubernetes.io/master' }] }],
])('does not open a control plane with the labels %j after %j', (labels, to) => {
  const [before, now] = [{}, to].map((spec) => snapshotOf('nodes', { metadata: { labels }, spec }));
  const object = { kind: 'Node', namespace: '', name: 'x' };
  const [found] = changesBetween('nodes', object, [before, now], { atMs: 0 });
  expect(undoCommandOf(found!.change)).toBeUndefined();
});
