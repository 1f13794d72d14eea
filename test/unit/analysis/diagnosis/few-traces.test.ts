// SPDX-License-Identifier: Apache-2.0
// The diagnosis with metrics alone and with sampled traces, through the real decoder and engine.
import { describe, expect, it } from 'vitest';
import { situationOf } from '../../../../src/analysis/diagnosis/situation.ts';
import { isSure } from '../../../../src/base/domain/diagnosis/disturbance.ts';
import { SPAN_KIND } from '../../../../src/base/domain/telemetry/telemetry.ts';
import {
  callSpans,
  gauge,
  type Item,
  line,
  nano,
  requestMetric,
  Stage,
  span,
} from '../../../bench/rca/stage.ts';

const STEP_MS = 15_000;
const senderOf = (service: string) => ({ service, pod: `${service}-0` });
const [web, cart, search] = [senderOf('web'), senderOf('cart'), senderOf('search')];

type Script = (isFaulty: boolean, atMs: number) => readonly Item[];

const play = async (script: Script, healthy = 20, faulty = 12): Promise<Stage> => {
  const stage = new Stage(1_800_000_000_000);
  for (const each of [web, cart, search]) stage.pod(each, { cpuLimitCores: 1 });
  stage.watch(['ErrorRate', 'Latency']);
  for (let step = 0; step < healthy + faulty; step += 1) {
    const atMs = stage.nowMs + STEP_MS;
    for (const item of script(step >= healthy, atMs)) stage.add(item);
    await stage.until(atMs);
  }
  return stage;
};

const served = (sender: typeof web, atMs: number, ms: number, length = 200, failed = 0): Item =>
  requestMetric(
    sender,
    [atMs - STEP_MS, atMs],
    Array.from({ length }, (_, at) => ({ seconds: ms / 1_000, isFailed: at < failed })),
  );
const cpu = (sender: typeof web, atMs: number, cores: number): Item =>
  gauge(sender, atMs, 'k8s.pod.cpu.usage', '{cpu}', cores);
const counter = (name: string, unit: string, atMs: number, asDouble: number): Item => {
  const dataPoints = [
    { startTimeUnixNano: nano(atMs - STEP_MS), timeUnixNano: nano(atMs), asDouble },
  ];
  const json = { name, unit, sum: { aggregationTemporality: 1, isMonotonic: true, dataPoints } };
  return { ...cart, signal: 'metrics', atMs, json };
};

let ids = 0;
const newId = (): string => (++ids).toString(16).padStart(16, '0');

describe('without a call graph', () => {
  it.each<[string, string, (by: number, atMs: number) => Item]>([
    ['CPU', 'Cpu', (by, atMs) => cpu(cart, atMs, 0.05 * by)],
    [
      'memory',
      'Memory',
      (by, atMs) => gauge(cart, atMs, 'k8s.pod.memory.working_set', 'By', 1e8 * by),
    ],
    ['disk traffic', 'Slow', (by, atMs) => counter('container.disk.io', 'By', atMs, 1e8 * by)],
    [
      'network errors',
      'Network',
      (by, atMs) => counter('k8s.pod.network.errors', '{error}', atMs, 9 * by),
    ],
  ])(
    'lists a service whose %s rose, with its victim, and names no cause',
    async (_, kind, item) => {
      const stage = await play((isFaulty, atMs) => [
        served(web, atMs, isFaulty ? 300 : 40),
        item(isFaulty ? 20 : 1, atMs),
      ]);
      const found = stage.disturbances();
      expect(found).toMatchObject([
        {
          suspects: [{ party: { name: 'cart' }, kind }, { party: { name: 'web' } }],
          victims: [{ party: { name: 'web' } }],
        },
      ]);
      expect(found.some(isSure)).toBe(false);
    },
  );

  it('suspects the end that retransmits most', async () => {
    const stage = await play((isFaulty, atMs) => [
      served(web, atMs, isFaulty ? 300 : 40),
      ...[web, cart, search].map((sender) => {
        const count = isFaulty ? (sender === cart ? 600 : 250) : 3;
        return { ...counter('k8s.pod.network.tcp.retransmits', '', atMs, count), ...sender };
      }),
    ]);
    expect(stage.disturbances()[0]).toMatchObject({
      suspects: { 0: { party: { name: 'cart' }, kind: 'Network' } },
      doubt: expect.any(String),
    });
  });

  it('does not suspect CPU use that rose with the requests', async () => {
    const stage = await play((isFaulty, atMs) => [
      served(cart, atMs, 5, isFaulty ? 1_000 : 100),
      cpu(cart, atMs, isFaulty ? 0.5 : 0.05),
    ]);
    expect(stage.disturbances()).toEqual([]);
  });
});

describe('with few traces', () => {
  const call = (callee: typeof web, endMs: number, transitMs: number): Item[] => {
    const both = { traceId: newId().repeat(2), name: 'GET', startMs: endMs - transitMs - 5 };
    const [client, server] = [newId(), newId()];
    return [
      span(web, { ...both, spanId: client, parentSpanId: '', kind: SPAN_KIND.client, endMs }),
      span(callee, {
        ...both,
        spanId: server,
        parentSpanId: client,
        kind: SPAN_KIND.server,
        endMs: both.startMs + 5,
      }),
    ];
  };

  it('takes from four of them which call is slow', async () => {
    const stage = await play(
      (isFaulty, atMs) => [
        served(web, atMs, isFaulty ? 500 : 40),
        ...(atMs % 120_000 === 0
          ? [...call(cart, atMs, 2), ...call(search, atMs, isFaulty ? 1_000 : 2)]
          : []),
      ],
      20,
      14,
    );
    expect(stage.disturbances()[0]).toMatchObject({
      suspects: { 0: { party: { name: 'search' }, kind: 'Network' } },
      doubt: expect.any(String),
    });
  });

  it('finds in the logs of the dropped ones where requests stop', async () => {
    const stage = await play((isFaulty, atMs) =>
      [9_000, 6_000, 3_000].flatMap((agoMs) => {
        const ofTrace = { traceId: newId().repeat(2), spanId: newId() };
        return [
          line(web, atMs - agoMs, 'INFO', 'checkout begins', ofTrace),
          line(cart, atMs - agoMs + 1, 'INFO', 'basket loaded', ofTrace),
          line(cart, atMs - agoMs + 2, 'INFO', 'total computed for the order', ofTrace),
          line(web, atMs - agoMs + 3, 'INFO', 'page sent', ofTrace),
        ].filter((_, at) => !isFaulty || at !== 2);
      }),
    );
    expect(stage.disturbances()).toMatchObject([
      { suspects: { 0: { party: { name: 'cart' }, kind: 'Code' } }, doubt: expect.any(String) },
    ]);
  });

  it('reports the true share of failures where every failed trace is kept', async () => {
    const stage = await play((isFaulty, atMs) => {
      const failed = isFaulty ? 10 : 0;
      const kept = Array.from({ length: 10 + failed }, (_, at) => {
        const endMs = atMs - (((at * 7) % 20) * STEP_MS) / 20;
        const [spanId, kind] = [newId(), SPAN_KIND.server];
        const ofSpan = { traceId: spanId.repeat(2), spanId, parentSpanId: '', name: 'GET', kind };
        return span(cart, { ...ofSpan, startMs: endMs - 5, endMs, isFailed: at >= 10 });
      });
      return [served(cart, atMs, 5, 1_000, failed), ...kept];
    });
    const { findings } = situationOf(stage.engine.use, stage.nowMs);
    expect(findings.find(({ family }) => family === 'ownErrors')?.share).toBeCloseTo(0.01, 2);
  });

  it.each([
    [0.1, true],
    [1, false],
  ])('names a service at its CPU limit that used %d cores before: %s', async (before, isNamed) => {
    const stage = await play((isFaulty, atMs) => [
      ...callSpans([[web, cart]], atMs - STEP_MS),
      served(cart, atMs, isFaulty ? 300 : 20),
      cpu(cart, atMs, isFaulty ? 1 : before),
    ]);
    expect(stage.disturbances().map(isSure)).toEqual([isNamed]);
  });

  it('takes the CPU use of a service without spans for a surge if its requests rose too', async () => {
    const stage = await play((isFaulty, atMs) => [
      ...callSpans([[web, search]], atMs - STEP_MS),
      served(cart, atMs, isFaulty ? 300 : 20, isFaulty ? 1_000 : 100),
      cpu(cart, atMs, isFaulty ? 1 : 0.1),
    ]);
    expect(stage.disturbances().map(({ suspects }) => suspects[0].kind)).toEqual(['Surge']);
  });

  it('remembers a call for hours, until one of its ends is gone', async () => {
    const stage = await play((_, atMs) => callSpans([[web, cart]], atMs), 1, 2);
    const callsAfter = async (hours: number, senders: readonly (typeof web)[]) => {
      for (let half = 0; half < 2 * hours; half += 1) {
        stage.nowMs += 1_800_000;
        for (const each of senders) stage.add(cpu(each, stage.nowMs, 0.1));
        await stage.until(stage.nowMs + 1);
      }
      const { calls } = situationOf(stage.engine.use, stage.nowMs);
      return [...calls.values()].flatMap((callees) => [...callees].map(({ name }) => name));
    };
    expect(await callsAfter(5, [web, cart])).toEqual(['cart']);
    expect(await callsAfter(2, [web])).toEqual([]);
  });
});
