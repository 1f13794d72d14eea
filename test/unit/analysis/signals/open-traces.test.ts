// SPDX-License-Identifier: Apache-2.0
import { expect, it, vi } from 'vitest';
import type { TraceSpan } from '../../../../src/analysis/signals/held-spans.ts';
import { OpenTraces } from '../../../../src/analysis/signals/open-traces.ts';

const SPANS = 10;

/** Sends traces for some seconds, and returns who was sampled meanwhile, and how many spans were followed. */
const senderTo = (open: OpenTraces) => {
  let [nowMs, serial] = [0, 0];
  const sendTrace = (tenant: string): void => {
    serial += 1;
    const ids = { id: 1, traceWord: (at: number) => (at === 1 ? serial : 0) };
    for (let id = 1; id <= SPANS; id += 1) {
      const trace = open.admit(ids, open.samplers.of(tenant, nowMs), nowMs);
      const span = { id, parentId: id - 1, role: 'works', startMs: nowMs, durationMs: 1, peer: 0 };
      if (trace) open.add(trace, span as TraceSpan);
    }
  };
  return (seconds: number, rates: Readonly<Record<string, number>>) => {
    const [sampled, lengths] = [new Set<string>(), [] as number[]];
    for (let second = 0; second < seconds; second += 1, nowMs += 1_000) {
      open.close(nowMs, (_, spans) => lengths.push(spans.length));
      for (const [tenant, rate] of Object.entries(rates))
        for (let sent = 0; sent < rate; sent += SPANS) sendTrace(tenant);
      sampled.add(open.samplers.sampled().join());
    }
    expect(lengths.filter((length) => length !== SPANS)).toEqual([]);
    return { sampled: [...sampled], spans: SPANS * lengths.length };
  };
};

it('follows every trace at 10,000 spans a second, also while it frees the memory', () => {
  const send = senderTo(new OpenTraces(1));
  expect(send(11, { shop: 10_000 })).toEqual({ sampled: [''], spans: 10_000 });
  expect(send(10, {}).spans).toBe(100_000);
});

it('takes a small sample of a namespace that sends too much, until all its traces fit again', () => {
  const send = senderTo(new OpenTraces(1, 4_000));
  send(40, { shop: 100, lab: 500 });
  const { sampled, spans } = send(100, { shop: 100, lab: 500 });
  expect(sampled).toEqual(['lab']);
  expect(spans / 100 - 100).toSatisfy((rate: number) => rate > 10 && rate < 80);
  send(100, { shop: 100, lab: 120 });
  expect(send(40, { shop: 100, lab: 120 })).toEqual({ sampled: [''], spans: 40 * 220 });
});

it('follows every trace of a namespace that holds almost half the buffer when another floods it', () => {
  const send = senderTo(new OpenTraces(1, 4_000));
  send(20, { shop: 180 });
  expect(send(1, { shop: 180, lab: 5_000 }).sampled).toEqual(['lab']);
});

it('makes room in few passes over the buffer when many namespaces hold alike', () => {
  const open = new OpenTraces(1, 40_000);
  const halve = vi.spyOn(open.samplers, 'halve');
  const rates = Object.fromEntries(Array.from({ length: 400 }, (_, at) => [`team-${at}`, 20]));
  senderTo(open)(20, rates);
  expect(halve.mock.calls.length).toSatisfy((passes: number) => passes > 0 && passes < 60);
});
