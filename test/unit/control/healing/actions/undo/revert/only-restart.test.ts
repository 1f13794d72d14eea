// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { moreThanRestart } from '../../../../../../../src/control/healing/actions/undo/revert/only-restart.ts';
import type { RevertInput } from '../../../../../../../src/control/healing/actions/undo/revert/pods.ts';
import { actFacts } from '../../../../safety/valid-input.ts';

const app = { name: 'app', image: 'web:1' };
const reading = {
  ...app,
  env: [{ name: 'A', valueFrom: { fieldRef: { fieldPath: "metadata.annotations['team']" } } }],
};

interface Deploy {
  readonly field?: string;
  readonly isRemoved?: boolean;
  readonly container?: object;
  readonly injected?: readonly object[];
  readonly added?: object;
  readonly podAgeMs?: number;
}

it.each<[string, Deploy, boolean]>([
  ['team', {}, true],
  ['example.com/owner', {}, true],
  ['helm.sh/chart', { field: 'labels' }, true],
  ['team', { field: 'labels' }, false],
  ['team', { container: reading }, false],
  ['team', { podAgeMs: 900_000 }, false],
  ['kubernetes.io/egress-bandwidth', {}, false],
  ['sidecar.istio.io/inject', {}, false],
  ['example.com/agent', { injected: [{ name: 'agent' }] }, false],
  ['example.com/agent', { added: { volumeMounts: [{ name: 'agent' }] } }, false],
  ['example.com/owner', { added: { volumeMounts: [{ name: 'kube-api-access-a' }] } }, true],
  ['example.com/agent', { isRemoved: true }, false],
])('a revert of %s with %j is refused as a mere restart: %s', (key, deploy, isRefused) => {
  const { field = 'annotations', isRemoved, container = app, injected = [], podAgeMs = 0 } = deploy;
  const { nowMs, workload, target } = actFacts;
  const [changed, healthy] = isRemoved ? [undefined, 'a'] : ['a', undefined];
  const template = {
    metadata: { [field]: { [key]: changed } },
    spec: { containers: [container], volumes: [{ name: 'uploads', emptyDir: {} }] },
  };
  const fields = [{ path: ['spec', 'template', 'metadata', field, key], changed, healthy }];
  const edit = { object: workload.ref, kinds: ['Template'], atMs: nowMs - 60_000, fields };
  const facts = {
    ...actFacts,
    peers: [{ ...target, ready: true, createdAtMs: nowMs - podAgeMs }],
    rawTarget: { spec: { containers: [{ ...container, ...deploy.added }, ...injected] } },
    read: { workload: { spec: { template } } },
    revert: { edits: [edit], live: [] },
  } as unknown as RevertInput;
  const refusal = moreThanRestart.objection(facts) === null ? undefined : moreThanRestart;
  expect(refusal?.reason).toBe(isRefused ? 'NoWayBack' : undefined);
  if (isRefused) expect(refusal?.manualStep?.(facts)?.purpose).toContain('uploads');
});
