// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { hasReason } from '../../../../../../../src/base/domain/actions/approval-case.ts';
import type { ReleaseEvidence } from '../../../../../../../src/base/domain/diagnosis/fault.ts';
import { rollback } from '../../../../../../../src/control/healing/actions/undo/rollback/action.ts';
import { verdictOn } from '../../../../../../../src/control/healing/diagnose/release/verdict.ts';
import { listAt } from '../../../../../../../src/kubernetes/objects/raw-json.ts';
import { askedText } from '../../why-ask.ts';
import { objectionTo, released } from './released.ts';

type Facts = ReturnType<typeof released>;
// biome-ignore lint/suspicious/noExplicitAny: raw objects
type Json = any;

const outcome = (facts: Facts): 'waits' | 'asks' | 'acts' => {
  if (objectionTo(facts) !== '') return 'waits';
  return askedText(rollback, facts) ? 'asks' : 'acts';
};

const withEvidence = (change: Partial<ReleaseEvidence>, facts = released()): Facts => ({
  ...facts,
  release: { ...facts.release!, ...change },
});

describe('the evidence against a release', () => {
  it.each([
    [{}, 'acts'],
    [{ kind: 'Pending' }, 'waits'],
    [{ kind: 'None' }, 'asks'],
    [{ alternatives: ['a flag changed'] }, 'asks'],
    [{ template: 'an earlier one' }, 'asks'],
  ] as const)('%j: it %s', (change, expected) => {
    expect(outcome(withEvidence(change))).toBe(expected);
  });

  it('is not assumed where the diagnosis has none', () => {
    expect(outcome({ ...released(), release: undefined })).toBe('asks');
  });

  it('is shown with what competes with it', () => {
    const facts = withEvidence({ text: 'for', alternatives: ['against'] });
    expect(askedText(rollback, facts)).toMatch(/\bfor\b.*\bagainst\b/);
  });

  it('outweighs an onset that is one export of metrics before the rollout', () => {
    const facts = { ...released(), sinceMs: released().nowMs - 210_000 };
    const refused = [facts, withEvidence({ kind: 'None' }, facts)].map(
      (each) => objectionTo(each) !== '',
    );
    expect(refused).toEqual([false, true]);
  });

  it('is not waited for if a user decides anyway', () => {
    expect(objectionTo({ ...withEvidence({ kind: 'Pending' }), needsApproval: true })).toBe('');
  });
});

interface NewPod {
  readonly minutes: number;
  readonly status: (startedAt: string) => object;
  /** What the release changed in its container, and in the rest of its pods. */
  readonly container?: object;
  readonly spec?: object;
  readonly deadlineSeconds?: number;
  readonly isOutage?: boolean;
  readonly alternatives?: readonly string[];
  readonly event?: readonly [reason: string, message: string];
}

const notReady = (pod: NewPod): Facts => {
  const { minutes, container, spec, deadlineSeconds, isOutage, alternatives = [] } = pod;
  const facts: Json = structuredClone(withEvidence({ kind: 'NotReady', alternatives }));
  const [previous, present] = listAt(facts.read, 'revisions').map((each: Json) => each.spec);
  previous.template.spec.containers[0].name = 'app';
  Object.assign(present.template.spec.containers[0], { name: 'app' }, container);
  Object.assign(present.template.spec, spec);
  Object.assign(facts.read.workload.spec, { progressDeadlineSeconds: deadlineSeconds });
  const [reason, message] = pod.event ?? [];
  const createdAtMs = facts.nowMs - minutes * 60_000;
  return {
    ...facts,
    peers: isOutage
      ? []
      : [...facts.peers, ...facts.peers].map((each) => ({ ...each, templateHash: 'one' })),
    target: { ...facts.target, templateHash: 'two', createdAtMs },
    dependencies: { podEvents: { items: [{ involvedObject: facts.target, reason, message }] } },
    rawTarget: {
      spec: present.template.spec,
      status: pod.status(new Date(createdAtMs).toISOString()),
    },
  };
};

const waiting =
  (reason: string, message = '') =>
  () => ({
    containerStatuses: [{ name: 'app', state: { waiting: { reason, message } } }],
  });
const running = (startedAt: string) => ({
  containerStatuses: [{ name: 'app', state: { running: { startedAt } } }],
});
const MIGRATING = {
  spec: { initContainers: [{ name: 'migrate' }] },
  status: (startedAt: string) => ({
    initContainerStatuses: [{ name: 'migrate', state: { running: { startedAt } } }],
  }),
};
const PROBED = {
  container: { startupProbe: { periodSeconds: 10, failureThreshold: 90 } },
  status: running,
};
const UNSCHEDULED = { status: () => ({ conditions: [{ type: 'PodScheduled', status: 'False' }] }) };
const BACK_OFF = {
  minutes: 3,
  status: waiting('ImagePullBackOff', 'Back-off pulling image "two"'),
};
const NO_SECRET = waiting('CreateContainerConfigError', 'secret "token" not found');

describe('a release of which no pod has been Ready', () => {
  it.each<[string, NewPod, string]>([
    ['its image is missing', { minutes: 3, status: waiting('ErrImagePull', 'not found') }, 'acts'],
    [
      'also while a node is lost',
      { minutes: 3, status: waiting('ErrImagePull', 'not found'), alternatives: ['lost'] },
      'acts',
    ],
    [
      'the registry throttles',
      { minutes: 3, status: waiting('ErrImagePull', 'toomanyrequests') },
      'asks',
    ],
    [
      'the previous image is missing',
      {
        minutes: 3,
        status: waiting('ErrImagePull', 'not found'),
        container: { image: 'one', args: ['-v'] },
      },
      'asks',
    ],
    [
      'its new Secret is missing',
      { minutes: 3, status: NO_SECRET, container: { envFrom: [{ secretRef: { name: 'token' } }] } },
      'acts',
    ],
    ['a Secret that it did not add is missing', { minutes: 3, status: NO_SECRET }, 'asks'],
    [
      'the registry hangs up',
      { minutes: 3, status: waiting('ErrImagePull', 'unexpected EOF') },
      'asks',
    ],
    ['nothing says why its pull fails', BACK_OFF, 'asks'],
    [
      'an Event has the 429',
      { ...BACK_OFF, event: ['Failed', 'Failed to pull image "two": 429'] },
      'asks',
    ],
    [
      'an Event finds no image',
      { ...BACK_OFF, event: ['Failed', 'Failed to pull image "two": not found'] },
      'acts',
    ],
    [
      'its pull never ends',
      {
        minutes: 11,
        status: waiting('ContainerCreating'),
        container: { envFrom: [{ secretRef: { name: 'token' } }] },
        event: ['Pulling', 'Pulling image "two"'],
      },
      'asks',
    ],
    ['it migrates', { ...MIGRATING, minutes: 9 }, 'waits'],
    ['it migrates past the deadline', { ...MIGRATING, minutes: 11 }, 'asks'],
    [
      'it migrates within a longer deadline',
      { ...MIGRATING, minutes: 11, deadlineSeconds: 1_200 },
      'waits',
    ],
    ['it migrates, and nothing serves', { ...MIGRATING, minutes: 2, isOutage: true }, 'waits'],
    ['its startup probe allows more', { ...PROBED, minutes: 14 }, 'waits'],
    [
      'its new startup probe allows more, and nothing serves',
      { ...PROBED, minutes: 2, isOutage: true },
      'waits',
    ],
    ['it runs, and nothing serves', { status: running, minutes: 2, isOutage: true }, 'asks'],
    ['its startup probe has run out', { ...PROBED, minutes: 16 }, 'acts'],
    ['it waits for a node', { ...UNSCHEDULED, minutes: 9 }, 'waits'],
    ['no node has come', { ...UNSCHEDULED, minutes: 11 }, 'asks'],
    [
      'no node has its new label',
      { ...UNSCHEDULED, spec: { nodeSelector: { a: 'b' } }, minutes: 11 },
      'acts',
    ],
    ['it runs', { status: running, minutes: 9 }, 'waits'],
    ['it runs past the deadline', { status: running, minutes: 11 }, 'acts'],
    ['its dependency is down', { status: running, minutes: 11, alternatives: ['down'] }, 'asks'],
    [
      'it fails a new readiness probe',
      { status: running, minutes: 2, container: { readinessProbe: { tcpSocket: { port: 1 } } } },
      'acts',
    ],
  ])('%s', (_, pod, expected) => {
    expect(outcome(notReady(pod))).toBe(expected);
  });

  it('is rolled back during a back-off if the pull before it found no image', () => {
    expect(outcome(withEvidence({ isImageMissing: true }, notReady(BACK_OFF)))).toBe('acts');
  });

  it('gets `readyWithin` in place of the deadline, but not of its startup probe', () => {
    const evidence = { measures: { readyWithinMs: 60_000 } };
    const outcomes = [{ status: running }, PROBED].map((pod) =>
      outcome({ ...notReady({ ...pod, minutes: 2 }), evidence }),
    );
    expect(outcomes).toEqual(['acts', 'waits']);
  });
});

describe('a proven release', () => {
  const env = (name: string, value: string) => ({ env: [{ name, value }] });
  const reads = (name: string) => ({ envFrom: [{ configMapRef: { name } }] });
  const dependencies = {
    'ConfigMap/a': { data: { 'app.yaml': 'maintenance: false' } },
    'ConfigMap/b': { data: { 'app.yaml': 'maintenance: true' } },
    'ConfigMap/c': { data: { 'app.yaml': 'maintenance: false\npool: 1' } },
  };

  it.each([
    [env('MAINTENANCE_MODE', 'false'), env('MAINTENANCE_MODE', 'true'), 'asks'],
    [env('MAINTENANCE_MODE', 'true'), {}, 'asks'],
    [{}, env('appMaintenanceEnabled', '1'), 'asks'],
    [{}, env('APP_MODE', 'maintenance'), 'asks'],
    [{}, env('JAVA_OPTS', '-Xmx1g -Dmaintenance=true'), 'asks'],
    [{}, { args: ['serve', '--maintenance-mode'] }, 'asks'],
    [{}, { image: 'shop/maintenance-page:1' }, 'asks'],
    [reads('a'), reads('b'), 'asks'],
    [reads('a'), reads('c'), 'acts'],
    [{}, env('MAINTENANCE_MODE', 'false'), 'asks'],
    [{}, env('MAINTENANCE_WORK_MEM', '1GB'), 'asks'],
    [env('MAINTENANCE', 'on'), env('MAINTENANCE', 'on'), 'acts'],
  ])('from %j to %j: the rollback %s, also as a rule', (before, now, expected) => {
    const facts = { ...released(), dependencies };
    for (const [index, each] of listAt(facts.read, 'revisions').entries())
      Object.assign((each as Json).spec.template.spec.containers[0], [before, now][index]);
    expect(outcome(facts)).toBe(expected);
    expect(hasReason(rollback.asRule?.risks(facts) ?? []) ? 'asks' : 'acts').toBe(expected);
  });

  it.each<[string, (template: Json, value: string) => unknown]>([
    [
      'an init container',
      ({ spec }, value) =>
        Object.assign(spec, { initContainers: [{ name: 'conf', ...env('MAINTENANCE', value) }] }),
    ],
    [
      'an annotation',
      ({ metadata }, value) =>
        Object.assign(metadata, { annotations: { 'example.com/maintenance': value } }),
    ],
  ])('asks if the switch is in %s', (_, set) => {
    const facts = released();
    for (const [index, each] of listAt(facts.read, 'revisions').entries())
      set((each as Json).spec.template, String(index > 0));
    expect(outcome(facts)).toBe('asks');
  });
});

describe('the surroundings of a release', () => {
  const used = (name: string) =>
    `Multi-Attach error for volume "a" Volume is already used by pod(s) ${name}`;

  it.each([
    [used(released().peers[0]!.name), 2, {}, 'Cleared'],
    [used('other'), 2, {}, 'Pending'],
    ['the driver timed out', 11, {}, 'Cleared'],
    ['the driver timed out', 11, { volumes: [{ name: 'a', nfs: {} }] }, 'Suspect'],
  ])('%s, after %d minutes and with the change %j: %s', (message, minutes, spec, verdict) => {
    const facts = notReady({
      minutes,
      spec,
      status: waiting('ContainerCreating'),
      event: ['FailedAttachVolume', message],
    });
    expect([verdictOn(facts).verdict, outcome(facts)]).toEqual([
      verdict,
      verdict === 'Suspect' ? 'asks' : 'waits',
    ]);
  });

  it.each([
    [30, 'Cleared'],
    [3_600, 'Suspect'],
  ])('crashes only on a node that is %d s old: %s', (ageS, verdict) => {
    const usual = withEvidence({ kind: 'None', fault: 'crashes' });
    const { target, nowMs } = usual;
    const pod = (nodeName: string, lastTermination: Json) => ({
      ...target,
      nodeName,
      templateHash: 'two',
      createdAtMs: nowMs - 120_000,
      containers: [{ ...target.containers[0]!, lastTermination }],
    });
    const creationTimestamp = new Date(nowMs - 1_000 * ageS).toISOString();
    const facts = {
      ...usual,
      peers: [pod('a', null), pod('b', { reason: 'Error' })],
      dependencies: { 'Node/b': { metadata: { creationTimestamp } } },
    };
    expect(rollback.dependencies?.(facts)).toHaveProperty(['Node/b']);
    expect([verdictOn(facts).verdict, outcome(facts)]).toEqual([
      verdict,
      verdict === 'Suspect' ? 'asks' : 'waits',
    ]);
  });
});
