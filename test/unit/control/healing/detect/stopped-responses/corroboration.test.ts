// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { Clue } from '../../../../../../src/base/domain/diagnosis/clue.ts';
import { classifyError } from '../../../../../../src/base/domain/telemetry/logs/error-classes.ts';
import { corroborationOf } from '../../../../../../src/control/healing/detect/stopped-responses/corroboration.ts';

const [OLD_MS, AT_MS] = [1_000, 900_000];
const ref = (name: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace: 'a',
  name,
  uid: name,
});
const [web, db] = [ref('web'), ref('db')];

const scaling = (manager: string) => ({
  kind: 'Replicas',
  operation: 'Updated',
  object: db,
  manager,
  atMs: AT_MS,
  fields: [{ path: 'spec.replicas', from: '1', to: '2' }],
});
const byHpa = [scaling('kube-controller-manager')];
const backend = (more?: object) => ({
  type: 'Dependency',
  server: db,
  state: 'Ready',
  sources: [{ type: 'Setting' }],
  changes: [],
  ...more,
});
const error = (errorClass: string, more?: object) => ({
  type: 'Error',
  workload: web,
  source: 'Log',
  classes: [errorClass],
  quote: 'an error',
  continues: true,
  count: 30,
  perMinute: { before: 0, after: 20 },
  ...more,
});
const READ_ONLY = 'cannot execute INSERT in a read-only transaction';
const STORE = { protocols: ['PostgreSQL'] };
const ofBackend = (quote: string, link?: object, more?: object) => [
  backend({ ...STORE, ...link }),
  error('', { workload: db, quote, classes: classifyError(quote), ...more }),
];
const worker = (state: string) => ({
  type: 'Worker',
  workload: ref('jobs'),
  pods: 'Ready',
  state,
  warns: true,
  errors: [],
  changes: [],
  reachableMs: OLD_MS,
});
const probe = { type: 'Probe', workload: web, result: 'Timeout', pods: [{ uid: 'pod' }] };
const NEW = { createdAtMs: AT_MS };

/** What happens, the clue, what corroborates, and the pod and changes of each workload. */
it.each<[string, object, string | undefined, object?, object[]?]>([
  ['a sound backend', backend(), undefined],
  ['a replaced backend', backend(), 'Restart', NEW],
  [
    'a restarted backend',
    backend(),
    'Restart',
    { containers: [{ restartCount: 1, startedAtMs: AT_MS }] },
  ],
  ['a backend that only a log names', backend({ sources: [{ type: 'Error' }] }), undefined, NEW],
  ['a backend that an HPA scales', backend({ changes: byHpa }), undefined, NEW, byHpa],
  ['a backend that KEDA scales', backend({ changes: [scaling('keda')] }), undefined],
  ['a backend that is scaled by hand', backend({ changes: [scaling('kubectl')] }), 'Deploy'],
  ['a backend that has gone down', backend({ state: 'Down', unreadySinceMs: AT_MS }), 'Clue'],
  [
    'a backend that has long been down',
    backend({ state: 'Down', unreadySinceMs: OLD_MS }),
    undefined,
  ],
  ['a replaced pod', {}, undefined, NEW],
  ['a replaced pod with an emptyDir', {}, 'Restart', { ...NEW, hasEmptyDir: true }],
  ['an added pod with an emptyDir', {}, undefined, { ...NEW, hasEmptyDir: true }, byHpa],
  ['a failing probe', probe, 'Clue', { ready: false }],
  ['the probe of a new pod', probe, undefined, { ...NEW, ready: false }],
  ['a frozen process', { type: 'Cpu', workload: db, stopped: [{ isProbed: true }] }, 'Clue'],
  ['an idle process', { type: 'Cpu', workload: db, stopped: [{ isProbed: false }] }, undefined],
  ['a database that logs it is read-only', ofBackend(READ_ONLY), 'Clue'],
  ['a workload that logs so', [backend(STORE), error('ReadOnly')], undefined],
  ['a workload that announces a state', error('ServerState', { source: 'State' }), undefined],
  ['a workload that exits with such an error', error('ReadOnly', { source: 'Crash' }), 'Clue'],
  ['a logged call to a backend', [backend(STORE), error('Timeout', { server: db })], undefined],
  ['an HTTP backend that logs so', ofBackend(READ_ONLY, { protocols: ['HTTP'] }), undefined],
  [
    'a store that only a log names',
    ofBackend(READ_ONLY, { sources: [{ type: 'Error' }] }),
    undefined,
  ],
  [
    'a database that repeats a value',
    ofBackend('bad integer: "" no space left on device ""'),
    undefined,
  ],
  ['a worker that only logs warnings', worker('Working'), undefined],
  ['a worker that also does less', worker('Slowed'), 'Clue'],
  ['a client that times out', error('Timeout'), undefined],
  [
    'a user name with the words of a fault',
    ofBackend('password authentication failed for user no space left'),
    undefined,
  ],
  ['a refused login', ofBackend('password authentication failed'), undefined],
  ['a line with the status', ofBackend('404 /connection refused'), undefined],
  [
    'an error that is usual',
    ofBackend(READ_ONLY, {}, { perMinute: { before: 9, after: 20 } }),
    undefined,
  ],
  [
    'an error that may be usual',
    ofBackend(READ_ONLY, {}, { perMinute: { before: null, after: 20 } }),
    undefined,
  ],
])('%s', (_, clue, type, pod, changes = []) => {
  const facts = { uid: 'pod', createdAtMs: OLD_MS, ready: true, containers: [], ...pod };
  const state = { podsOf: () => [{ facts }], changes: { of: () => changes } } as never;
  const context = { state, workload: web, status: 404, fromMs: AT_MS - 1_000, toMs: AT_MS + 1_000 };
  expect(corroborationOf([clue].flat() as Clue[], { ...context, awaitsResults: true })?.type).toBe(
    type,
  );
});
