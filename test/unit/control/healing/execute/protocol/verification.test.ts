// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { restart } from '../../../../../../src/control/healing/actions/restart/action.ts';
import { findReplacement } from '../../../../../../src/control/healing/actions/restart/settle.ts';
import { begin, step } from '../../../../../../src/control/healing/execute/protocol/protocol.ts';
import type {
  ClockReading,
  ProtocolReply,
  ProtocolTransition,
} from '../../../../../../src/control/healing/execute/protocol/state.ts';
import { observedPod } from '../../../../../../src/kubernetes/objects/pod-facts.ts';
import { rawPod } from '../../../../kubernetes/objects/raw-objects.ts';
import { record, SPEC } from './records.ts';

const pod = (fields: Parameters<typeof rawPod>[0]) => observedPod(rawPod(fields))!;
const YOUNG = '2026-03-01T12:00:00Z';
const young = (fields: Parameters<typeof rawPod>[0] = {}) =>
  pod({ uid: 'pod-9', name: 'web-9', creationTimestamp: YOUNG, ...fields });

describe('findReplacement', () => {
  const find = (...pods: Parameters<typeof findReplacement>[1]) =>
    findReplacement(record(), pods)?.facts.uid ?? null;

  it('takes a pod that was made in the second of the record or later', () => {
    expect(find(young())).toBe('pod-9');
    expect(find(young({ creationTimestamp: '2026-03-01T11:59:59Z' }))).toBeNull();
  });

  it.each([
    ['is the target', young({ uid: 'pod-1' })],
    ['was there before', young({ uid: 'pod-2' })],
    ['is being deleted', young({ deletionTimestamp: YOUNG })],
  ])('takes no pod that %s', (_, candidate) => {
    expect(find(candidate)).toBeNull();
  });

  it('prefers a Ready pod, then the oldest', () => {
    const later = young({ uid: 'later', creationTimestamp: '2026-03-01T12:00:09Z' });
    const notReady = young({ uid: 'not-ready', ready: false });
    expect(find(later, notReady, young())).toBe('pod-9');
    expect(find(later, notReady)).toBe('later');
    expect(find(notReady)).toBe('not-ready');
  });

  it('takes only the pod of the same name for a StatefulSet', () => {
    const workload = { ...SPEC.workload, kind: 'StatefulSet' };
    const stateful = record(undefined, { spec: { workload } });
    const same = young({ name: 'web-1' });
    expect(findReplacement(stateful, [young(), same])?.facts.name).toBe('web-1');
    expect(findReplacement(stateful, [young()])).toBeNull();
  });
});

const T0 = Date.parse('2026-03-01T12:00:05Z');
const now = (ms: number): ClockReading => ({ wallMs: T0 + ms, monoMs: 9_000 + ms });
const READY = '2026-03-01T12:00:03Z';

const verifying = () =>
  record({
    phase: 'Verifying',
    admittedAt: '2026-03-01T12:00:01.000Z',
    actedAt: '2026-03-01T12:00:02.000Z',
    replacement: { name: 'web-9', uid: 'pod-9', readyAt: new Date(READY).toISOString() },
    verification: { startedAt: new Date(T0).toISOString(), samples: 0 },
  });

const well: ProtocolReply = {
  kind: 'kube',
  reply: {
    kind: 'ok',
    status: 200,
    body: rawPod({
      uid: 'pod-9',
      name: 'web-9',
      creationTimestamp: YOUNG,
      readySince: READY,
      memory: '1000',
      container: { state: { running: { startedAt: '2026-03-01T12:00:02Z' } } },
    }),
  },
};

const samplesAnswer = (count: number, floorBytes: number): ProtocolReply => {
  const row = { count, newestMs: T0 + 20_000, newestValue: 1, floorBytes, floorMs: T0 + 6_000 };
  const quantities = [
    { quantity: 'container.memory.rss', ...row, count: 99 },
    { quantity: 'container.memory.working_set', ...row },
  ] as const;
  return { kind: 'answer', answer: { kind: 'samples', quantities } };
};

const at = (ms: number): ProtocolTransition =>
  begin(
    verifying(),
    { epoch: 1, holder: 'a', action: restart },
    { wallMs: T0 + ms, monoMs: 9_000 + ms },
  );

/** What is asked after the pod and its samples. */
const judged = (
  begunMs: number,
  nowMs: number,
  samples: ProtocolReply,
): ProtocolTransition['request'] => {
  let { state, request } = at(begunMs);
  ({ state } = step(state, well, now(nowMs)));
  ({ request } = step(state, samples, now(nowMs)));
  return request;
};
const ended = (status: object) => ({ request: { body: { status } } });

describe('a check of the verification', () => {
  it('asks for the replacement, then for its samples since the effect', () => {
    let { state, request } = at(6_000);
    expect(request).toMatchObject({ request: { verb: 'get', resource: 'pods', name: 'web-9' } });
    ({ state, request } = step(state, well, now(6_000)));
    const sinceMs = Date.parse('2026-03-01T12:00:02Z');
    const query = { kind: 'samples', podUid: 'pod-9', container: 'app', sinceMs };
    expect(request).toMatchObject({ query });
    ({ state, request } = step(state, samplesAnswer(9, 100), now(6_000)));
    expect(request).toEqual({ kind: 'wait', ms: 2_000, wake: 'time' });
  });

  it('writes what was proven', () => {
    const verification = { samples: 9, afterTimeToOom: '80s', beforeTimeToOom: '25s' };
    expect(judged(0, 26_000, samplesAnswer(9, 100))).toMatchObject(
      ended({ phase: 'Succeeded', reason: 'Effective', verification }),
    );
  });

  it('takes samples of the quantity of the evidence only', () => {
    const verification = { samples: 4, verdict: 'Inconclusive' };
    expect(judged(0, 26_000, samplesAnswer(4, 100))).toMatchObject(
      ended({ phase: 'Inconclusive', reason: 'TooFewSamples', verification }),
    );
  });

  it('waits for samples as long as a verification takes when it has only just begun to watch', () => {
    const few = samplesAnswer(4, 100);
    // The window passed while nobody watched: what was sent meanwhile is not lost evidence.
    expect(judged(100_000, 100_000, few)).toEqual({ kind: 'wait', ms: 2_000, wake: 'time' });
    expect(judged(100_000, 124_500, few)).toEqual({ kind: 'wait', ms: 500, wake: 'time' });
    expect(judged(100_000, 125_000, few)).toMatchObject(
      ended({ phase: 'Inconclusive', reason: 'TooFewSamples' }),
    );
  });

  it('concludes nothing while the API server does not answer', () => {
    const { state } = at(60_000);
    const lost: ProtocolReply = { kind: 'kube', reply: { kind: 'unknown', message: 'lost' } };
    expect(step(state, lost, now(60_000)).request.kind).toBe('wait');
  });

  it('waits for the initial delay before the first verdict that needs time', () => {
    let { state, request } = at(1_000);
    ({ state } = step(state, well, now(1_000)));
    const none: ProtocolReply = { kind: 'answer', answer: { kind: 'samples', quantities: [] } };
    ({ request } = step(state, none, now(1_000)));
    expect(request).toEqual({ kind: 'wait', ms: 4_000, wake: 'time' });
  });
});
