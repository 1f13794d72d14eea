// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { Suspect } from '../../../../src/base/domain/diagnosis/disturbance.ts';
import type { FaultKind } from '../../../../src/base/domain/diagnosis/fault.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { adviceFor } from '../../../../src/control/healing/diagnose/assessment/advice.ts';
import { adviceFields } from '../../../../src/control/incidents/text/advice.ts';
import { type ObservedPod, observedPod } from '../../../../src/kubernetes/objects/pod-facts.ts';

const worded = (...facts: Parameters<typeof adviceFor>) => adviceFields(adviceFor(...facts)).advice;

const TIME = '2026-03-01T10:00:00Z';
const workload = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace: 'shop',
  name: 'db',
  uid: 'w',
};

const pod = (name: string, status: object, envFrom: object[] = []): ObservedPod =>
  observedPod({
    metadata: { namespace: 'shop', name, uid: name, resourceVersion: '1', creationTimestamp: TIME },
    spec: { nodeName: 'n1', containers: [{ name: 'app', envFrom }] },
    status: { phase: 'Running', ...status },
  })!;
const conditions = (all: Record<string, string>) => ({
  conditions: Object.entries(all).map(([type, status]) => ({ type, status })),
});
const container = (state: object, more = {}) => ({
  containerStatuses: [{ name: 'app', state, ...more }],
});
const RUNNING = container({ running: { startedAt: TIME } });
const KILLED = {
  restartCount: 3,
  lastState: { terminated: { reason: 'Error', finishedAt: TIME } },
};

const READY = pod('ready', { ...conditions({ Ready: 'True' }), ...RUNNING });
const PENDING = pod('pending', { phase: 'Pending', ...conditions({ PodScheduled: 'False' }) });
const UNPULLED = pod('unpulled', {
  phase: 'Pending',
  ...container({ waiting: { reason: 'ErrImagePull' } }),
});
const CRASHING = pod('crashing', container({ waiting: { reason: 'CrashLoopBackOff' } }, KILLED));
const RESTARTED = pod('restarted', {
  ...conditions({ Ready: 'True' }),
  ...container({ running: { startedAt: TIME } }, KILLED),
});
const LOST = pod('lost', {
  ...conditions({ Ready: 'False', ContainersReady: 'True' }),
  ...RUNNING,
});

const suspect = (kind: FaultKind, party: Suspect['party'] = { name: 'db', workload }): Suspect => ({
  party,
  kind,
  podUid: null,
  probability: 0.95,
  signs: [],
});
const advice = (
  kind: FaultKind,
  pods: readonly ObservedPod[] | null,
  symptoms: readonly Evidence[] = [],
) => worded([suspect(kind)], true, { podsOf: () => pods, symptoms });
const commandOf = (text: string) => /kubectl (.*) -n shop$/.exec(text)?.[1];

describe('the advice', () => {
  it.each([
    ['login', true],
    ['backup', false],
  ])(
    'for unexplained errors names the Secret, if the database reads %s: %s',
    (ofStore, isNamed) => {
      const web = suspect('Code', { name: 'web', workload: { ...workload, name: 'web' } });
      const text = worded([web, suspect('Database')], false, {
        podsOf: ({ name }) => [
          pod(name, { ...conditions({ Ready: 'True' }), ...RUNNING }, [
            { secretRef: { name: name === 'web' ? 'login' : ofStore } },
          ]),
        ],
        symptoms: [],
      });
      expect([text.includes('Secret login'), commandOf(text)]).toEqual([
        isNamed,
        'logs deployment/web',
      ]);
    },
  );

  it.each<[FaultKind, string | undefined, readonly ObservedPod[] | null]>([
    ['Code', 'logs deployment/db', [READY, PENDING]],
    ['Code', 'describe pod/pending', [PENDING]],
    ['Code', 'describe deployment/db', []],
    ['Crash', 'describe pod/unpulled', [UNPULLED]],
    ['Crash', 'logs --previous pod/crashing -c app', [READY, CRASHING]],
    ['Crash', 'logs --previous pod/restarted -c app', [READY, RESTARTED]],
    ['Crash', 'describe deployment/db', null],
    ['Unavailable', 'describe node/n1', [READY, LOST]],
    ['Upstream', 'describe deployment/db', [READY]],
    ['Surge', undefined, [READY]],
    ['Surge', 'describe pod/pending', [READY, PENDING]],
    ['Rollout', 'rollout history deployment/db', [CRASHING]],
  ])('for %s gives the command "%s" that fits the pods', (kind, command, pods) => {
    expect(commandOf(advice(kind, pods))).toBe(command);
  });

  it('refers to an owner only for a service without a known workload', () => {
    const outside = suspect('Upstream', { name: 'api.example', workload: null });
    expect(worded([outside], true, { podsOf: () => [], symptoms: [] })).toMatch(/owner\.$/);
    expect(advice('Upstream', [READY])).not.toContain('owner');
  });

  it('recommends EXPLAIN only for a statement that is shown, and the check for a lock first', () => {
    const shown = [{ classification: 'slow-query' } as Evidence];
    expect(advice('SlowQuery', [READY], shown)).toMatch(/lock.*EXPLAIN/);
    expect(advice('SlowQuery', [READY])).not.toContain('EXPLAIN');
  });

  it('starts with a suspect that has no Ready pod, while the cause is not confirmed', () => {
    const cache = suspect('Silent', { name: 'cache', workload: { ...workload, name: 'cache' } });
    const podsOf = ({ name }: { name: string }) => [name === 'cache' ? PENDING : READY];
    const text = worded([suspect('Rollout'), cache], false, { podsOf, symptoms: [] });
    expect(commandOf(text)).toBe('describe pod/pending');
  });

  it('names the order of the suspects, and no change, while the cause is not confirmed', () => {
    const suspects = [suspect('Rollout'), suspect('Silent', { name: 'cache', workload: null })];
    const text = worded(suspects, false, { podsOf: () => [READY], symptoms: [] });
    expect(text).toMatch(/db.*cache/);
    expect(text).not.toContain('revert');
  });
});
