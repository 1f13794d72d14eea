// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { QUEUE_LIMITS } from '../../../../../src/analysis/queues/namespace-queues.ts';
import { Broker, type Instrumentation, type Traffic } from './broker.ts';

const DEAD: Traffic = { frozen: ['worker'] };
const STALLED = { firing: true, classification: 'stalled-consumer' };
const CPU = 'process.cpu.time';
const CONSUMED = 'messaging.client.consumed.messages';
const settled = (how: Instrumentation = {}) => new Broker(how).run(240);

const STYLES: readonly Instrumentation[] = [
  { by: 'parent' },
  { by: 'link' },
  { by: 'batch' },
  { by: 'name' },
  { by: 'parent', source: 'queue-of-an-exchange' },
  { by: 'batch', source: 'queue-of-an-exchange' },
  { by: 'parent', sampling: 0.1 },
  { by: 'link', sampling: 0.2 },
  { metric: CPU },
  { metric: 'container.cpu.time' },
  { metric: CONSUMED },
  { lagBy: { podUid: 'api' } },
];

describe('a consumer that stops', () => {
  it.each(STYLES)('fires within 100 s, and clears when it resumes: %j', (how) => {
    for (const seed of [1, 2]) {
      const broker = new Broker({ ...how, seed }).run(300);
      expect(broker.fired).toEqual([]);
      expect(broker.run(100, DEAD).evidence).toMatchObject(STALLED);
      expect(broker.run(300, DEAD).evidence).toMatchObject(STALLED);
      expect(broker.run(30).state).toBe('fine');
      expect(broker.run(200).fired).toEqual([]);
    }
  });

  it('reports the backlog, its age and its onset', () => {
    const broker = settled();
    const onsetMs = broker.nowMs;
    const { measures, symptom } = broker.run(120, DEAD).evidence!;
    expect(Math.abs(measures['waitingMessages']! - broker.waiting)).toBeLessThan(20);
    expect(Math.abs(measures['waitMs']! - 120_000)).toBeLessThanOrEqual(5_000);
    expect(Math.abs(symptom!.sinceMs! - onsetMs)).toBeLessThanOrEqual(5_000);
  });

  it('does not take one outage for usual', () => {
    expect(settled().run(600, DEAD).run(60).run(70, DEAD).fired).toEqual(['worker']);
  });

  it.each<[string, Instrumentation, Traffic]>([
    ['nothing is published', {}, { ...DEAD, perSecond: 0 }],
    ['publishing fails', {}, { ...DEAD, publishFails: true }],
    ['all telemetry is lost', {}, { untraced: ['api', 'worker'] }],
    ['only its spans are lost', { metric: CPU }, { untraced: ['worker'] }],
    ['its metrics count messages', { metric: CONSUMED }, { untraced: ['worker'] }],
    ['the broker reports no lag', { lagBy: { podUid: 'api' } }, { untraced: ['worker'] }],
    ['another workload takes its share', { groups: [['worker', 'spare']] }, DEAD],
    ['another namespace publishes', {}, { ...DEAD, producer: 'stranger' }],
  ])('does not fire when %s, nor afterwards', (_, how, traffic) => {
    const broker = settled(how);
    expect([...broker.run(600, traffic).fired, ...broker.run(120).fired]).toEqual([]);
  });

  it('does not fire when a new workload has taken over', () => {
    const broker = new Broker({ groups: [['worker', 'next']] }).run(240, { frozen: ['next'] });
    expect(broker.run(600, DEAD).fired).toEqual([]);
  });

  it.each<[Instrumentation, Traffic]>([
    [{ metric: CPU }, { capacity: 0, hasHeartbeat: true }],
    [{ metric: CONSUMED }, { capacity: 0 }],
  ])(
    'fires for a living process whose telemetry shows that it consumes nothing: %j',
    (how, does) => {
      expect(settled(how).run(130, does).evidence).toMatchObject(STALLED);
    },
  );

  it.each(['parent', 'link'] as const)('names only the dead one of two groups, by %s', (by) => {
    const broker = settled({ by, groups: [['worker'], ['audit']] });
    expect(broker.run(100, DEAD).fired).toEqual(['worker']);
  });

  it('waits for a new pod, and is not cleared by one that consumes nothing', () => {
    const broker = settled().put('worker', { podLeaving: true });
    expect(broker.run(120, DEAD).fired).toEqual([]);
    const replace = () => broker.put('worker', { podCreatedAtMs: broker.nowMs });
    expect(replace().run(55, DEAD).fired).toEqual([]);
    expect(broker.run(10, DEAD).state).toBe('firing');
    expect(replace().run(30, DEAD).state).toBe('suspect');
  });

  it.each<[string, (nowMs: number) => object]>([
    ['its pod is stuck terminating', () => ({ podLeaving: true })],
    ['its pods keep being replaced', (nowMs) => ({ podCreatedAtMs: nowMs })],
  ])('fires after five more minutes when %s', (_, changeAt) => {
    const broker = settled();
    const states = Array.from(
      { length: 14 },
      () => broker.put('worker', changeAt(broker.nowMs)).run(30, DEAD).state,
    );
    expect(states.slice(0, 11)).not.toContain('firing');
    expect(states.at(-1)).toBe('firing');
  });

  it.each([0, 100, 280])('learns a schedule whose first run is after %i s', (first) => {
    const everyFiveMinutes = (seconds: number): Traffic =>
      (seconds + 300 - first) % 300 < 20 ? { capacity: 40 } : DEAD;
    const broker = new Broker().run(1_800, everyFiveMinutes);
    expect(broker.fired).toEqual([]);
    expect(broker.run(1_200, DEAD).fired).toEqual(['worker']);
  });

  it('does not fire for a quiet queue whose two sides are sampled independently', () => {
    const broker = new Broker({ by: 'link', sampling: 0.1 }).run(7_200, { perSecond: 0.5 });
    expect(broker.fired).toEqual([]);
  });
});

describe('a consumer that falls behind', () => {
  const SLOW = { capacity: 0.8 };

  it.each<Instrumentation>([
    { by: 'parent' },
    { by: 'batch' },
    { by: 'name', lagBy: { podUid: 'api' } },
    { by: 'name', lagBy: { namespace: 'shop' } },
  ])('fires until the backlog shrinks: %j', (how) => {
    const broker = settled(how);
    expect(broker.run(300, SLOW).evidence).toMatchObject(STALLED);
    expect(broker.run(900, SLOW).evidence).toMatchObject(STALLED);
    expect(broker.run(130, { capacity: 4 }).state).toBe('fine');
    expect(broker.waiting).toBeGreaterThan(500);
  });

  it.each([{ podUid: 'stranger' }, { namespace: 'shop', speaksFor: ['other'] }, {}])(
    'ignores a lag that %j reports',
    (lagBy) => {
      expect(settled({ by: 'name', lagBy }).run(600, SLOW).fired).toEqual([]);
    },
  );

  it('does not fire while it works off a burst', () => {
    const broker = settled().run(10, { perSecond: 100, capacity: 4 });
    expect(broker.run(600, { capacity: 4 }).fired).toEqual([]);
  });
});

describe('the queues of a namespace', () => {
  it('are bounded, and temporary ones do not displace a consumed one', () => {
    const broker = settled();
    broker.send(
      Array.from({ length: 1_000 }, (_, at) => ({
        trace: 1e6 + at,
        id: 1,
        kind: 'producer',
        podUid: 'api',
        peerKind: 'messaging',
        peer: `reply-${at}`,
      })),
    );
    expect(broker.engine.counters().queueOverflows).toBe(1_001 - QUEUE_LIMITS.queues);
    expect(broker.run(100, DEAD).fired).toEqual(['worker']);
  });
});
