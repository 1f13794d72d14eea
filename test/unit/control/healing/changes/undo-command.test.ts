// SPDX-License-Identifier: Apache-2.0
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { undoCommandOf } from '../../../../../src/control/healing/changes/undo-command.ts';
import { ADAPTERS } from '../../../../../src/kubernetes/objects/changes/adapters.ts';
import {
  changesBetween,
  snapshotOf,
} from '../../../../../src/kubernetes/objects/changes/snapshot.ts';

const TAINT = { key: 'a/b', effect: 'NoSchedule' };

it.each([
  ['networkpolicies', undefined, {}, 'delete|networkpolicy/x|-n|shop|'],
  ['networkpolicies', { ingress: [{}] }, {}, undefined],
  [
    'resourcequotas',
    { hard: { 'requests.cpu': '4' } },
    { hard: { 'requests.cpu': '1', "'$HOME": '0' } },
    `patch|resourcequota/x|-n|shop|--type=merge|-p|{"spec":{"hard":{"requests.cpu":"4","'$HOME":null}}}|`,
  ],
  ['resourcequotas', { hard: { pods: '4' } }, { hard: { pods: '1' }, scopes: ['a'] }, undefined],
  ['nodes', {}, { taints: [TAINT] }, 'taint|node/x|a/b:NoSchedule-|'],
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
    const script = command?.replace(/^kubectl/, "printf '%s|'");
    expect(script && String(execFileSync('sh', ['-c', script]))).toBe(expected);
  },
);
