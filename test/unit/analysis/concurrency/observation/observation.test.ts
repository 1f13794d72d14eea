// SPDX-License-Identifier: Apache-2.0

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { MemoryQuota } from '../../../../../src/analysis/concurrency/observation/memory-quota.ts';
import { ObservationStore } from '../../../../../src/analysis/concurrency/observation/observation-store.ts';
import type {
  DatabaseStep,
  Observation,
  ObservedRequest,
} from '../../../../../src/analysis/concurrency/observation/observed.ts';
import { WorkloadRequests } from '../../../../../src/analysis/concurrency/observation/workload-requests.ts';
import { defineSymptom } from '../../../../../src/analysis/triggers/symptom.ts';
import { CONCURRENCY_ATTRIBUTES } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import {
  podNamed,
  request,
  type Span,
  sendSpans,
  traceId,
} from '../../../../fixtures/traces/requests.ts';
import { NOW_MS, type TestSpan } from '../../../../fixtures/traces/span-rows.ts';
import { Analysis } from '../../../../rig/concurrency-replay.ts';
import { Watched } from '../../watched.ts';

const POD = podNamed('web-a');
const AT = NOW_MS + 2_000;

const observe = () => {
  const finished: ObservedRequest[] = [];
  let [cursor, seen] = [0, undefined as Observation | undefined];
  const reader = defineSymptom({
    id: 'Reader',
    title: '',
    needs: ['traces'],
    quantity: '',
    reference: '',
    params: z.object({}),
    wantedAttributes: CONCURRENCY_ATTRIBUTES,
    watch: () => ({
      look: (view, nowMs) => {
        seen = view.use(ObservationStore).read(view.workload, nowMs);
        const next = seen.finished(cursor);
        cursor = next.cursor;
        finished.push(...next.requests);
        return { state: 'fine', summary: '' };
      },
    }),
  });
  const analysis = new Analysis([reader], NOW_MS);
  analysis.put(POD);
  analysis.advanceTo(AT + 1_000);
  const send = async (spans: readonly Span[], thenMs = 10_000, speaksFor?: string[]) => {
    await sendSpans(analysis, POD, spans, speaksFor);
    analysis.advanceTo(analysis.nowMs + thenMs);
  };
  return { analysis, finished, send, seen: seen! };
};

const operations = ({ steps }: ObservedRequest): string[] =>
  steps.map((step) => (step as DatabaseStep).form.operation);
const stepOf = async (text: string, more: Partial<Span>) => {
  const { send, finished } = observe();
  await send(request(1, 'POST /carts/7', AT, [[text, 0, 1, more]]));
  return { step: finished[0]!.steps[0] as DatabaseStep, pathId: finished[0]!.pathIds[0] };
};
const TRANSACTION = [
  ['BEGIN', 0, 1],
  ['SELECT n FROM a', 2, 3],
  ['UPDATE a SET n = $1', 4, 5],
  ['COMMIT', 6, 7],
] as const;

describe('the observation of requests', () => {
  it('delivers a request once and in order, however its spans arrive or repeat', async () => {
    const { send, finished, seen, analysis } = observe();
    let trace = 0;
    await fc.assert(
      fc.property(
        fc.shuffledSubarray([0, 1, 2, 3, 4], { minLength: 5 }),
        fc.nat(4),
        async (order, cut) => {
          const spans = request(++trace, 'POST /carts/7', analysis.nowMs - 100, TRANSACTION);
          const shuffled = order.map((at) => spans[at]!);
          finished.length = 0;
          await send(shuffled.slice(0, cut + 1), 1_000);
          await send(shuffled.slice(cut));
          expect(finished.map(operations)).toEqual([['BEGIN', 'SELECT', 'UPDATE', 'COMMIT']]);
          expect(finished[0]).toMatchObject({
            route: 'POST /carts/:id',
            traceId: traceId(trace),
            status: 200,
            isComplete: true,
          });
          expect(seen.unfinished()).toEqual([]);
        },
      ),
      { numRuns: 20 },
    );
  });

  it('keeps steps without a server span for minutes, until their pod is deleted', async () => {
    const { send, finished, seen, analysis } = observe();
    await send(request(1, 'POST /carts/7', AT, TRANSACTION).slice(0, 3), 300_000);
    expect(finished).toEqual([]);
    expect(seen.unfinished()).toMatchObject([
      { kind: 'unknown', endMs: null, isInTransaction: true },
    ]);
    analysis.remove(POD);
    expect(seen.unfinished()).toEqual([]);
  });

  it('follows a transaction that outlives its server span', async () => {
    const { send, finished, seen } = observe();
    const [begin, read, write, commit, server] = request(1, 'POST /carts/7', AT, TRANSACTION);
    await send([server!], 30_000);
    await send([begin!, read!, write!]);
    expect(seen.unfinished()).toMatchObject([{ route: 'POST /carts/:id', isInTransaction: true }]);
    await send([commit!]);
    expect([seen.unfinished().length, finished.length]).toEqual([0, 1]);
  });

  it('separates two visits of one trace to a pod', async () => {
    const { send, finished, seen } = observe();
    const outer = request(1, 'POST /outer', AT, [['SELECT n FROM a', 0, 1]]);
    const inner = request(1, 'POST /inner', AT + 5, [
      ['DELETE FROM b', 0, 1, { id: 12, parent: 11 }],
    ]);
    await send([outer[0]!, inner[0]!, { ...inner[1]!, id: 11, parent: 9 }]);
    expect(finished.map(operations)).toEqual([['DELETE']]);
    expect(seen.unfinished().map(operations)).toEqual([['SELECT']]);
  });

  it.each([
    ['a literal', "SELECT n FROM a WHERE id = '7'", {}],
    [
      'Java',
      'SELECT n FROM a WHERE b > ? AND id = ?',
      { 'db.query.parameter.0': '1', 'db.query.parameter.1': '7' },
    ],
    ['Node.js', 'SELECT n FROM a WHERE id = $2', { 'db.postgresql.values': ['x', '7'] }],
    ['Python', 'UPDATE a SET n = %s WHERE id = %s', { 'db.statement.parameters': "('x, y', 7)" }],
  ])('hashes the key from %s like the id in the path', async (_, text, attributes) => {
    const { step, pathId } = await stepOf(text, { attributes });
    expect([...step.keys]).toEqual([['id', pathId]]);
    expect(step.form.text).not.toContain('7');
  });

  it.each([
    ['deadlock', { error: 'ERROR: deadlock detected' }],
    ['deadlock', { error: '', attributes: { 'db.response.status_code': '40P01' } }],
    ['serialization', { error: "PostgreSQL error of type 'error' occurred (code: 40001)" }],
    [null, { error: 'relation does not exist' }],
  ])('reads the conflict %s', async (conflict, more) => {
    expect((await stepOf('UPDATE a SET n = 1', more)).step).toMatchObject({
      conflict,
      failed: true,
      server: 'db:5432',
    });
  });

  it('reads a consumed message, its sampling and its sender', async () => {
    const { send, finished, seen } = observe();
    const attributes = {
      'messaging.system': 'kafka',
      'messaging.destination.name': 'orders',
      'messaging.kafka.consumer.group': 'billing',
      'messaging.destination.partition.id': '2',
      'messaging.kafka.message.offset': 0,
    };
    const span = {
      trace: 1,
      id: 1,
      kind: 'consumer',
      name: 'orders process',
      startMs: AT,
      endMs: AT + 1,
      attributes,
    } as const;
    await send([span]);
    expect(seen.isSampled).toBe(false);
    await send([{ ...span, trace: 2, traceState: 'ot=th:8' }], 10_000, ['shop']);
    const message = {
      system: 'kafka',
      group: 'billing',
      topic: 'orders',
      partition: '2',
      offset: 0,
    };
    expect(finished).toMatchObject([{ message, weight: 1 }, { weight: 2 }]);
    expect(seen.isSampled).toBe(true);
  });
});

it('learns from request metrics that spans are sampled', () => {
  const isSampled = (keepsSpan: (span: TestSpan) => boolean): boolean | undefined => {
    const web = new Watched('Race', { metricsEveryMs: 10_000, keepsSpan }).run(90, {
      perSecond: 5,
    });
    return web.engine.query({ kind: 'concurrency-coverage', nowMs: web.nowMs }).workloads[0]
      ?.isSampledBySender;
  };
  expect([isSampled(() => true), isSampled(({ trace }) => trace % 4 === 0)]).toEqual([false, true]);
});

describe('the memory for requests', () => {
  const traceOf = (id: number) => ({
    traceWord: (at: number) => (at === 3 ? id : 0),
    traceId: () => '',
  });

  it('divides a rate of spans between the busy workloads of one namespace only', () => {
    const memory = new MemoryQuota(1e6);
    const all = ['a', 'a', 'b'].map((namespace) => new WorkloadRequests(namespace, memory, 0));
    for (const nowMs of [10_000, 20_000]) {
      for (const workload of all) {
        for (let span = 0; span < 10_000; span += 1)
          workload.open(workload.pod('p'), traceOf(1), nowMs);
        workload.advance(nowMs);
      }
    }
    expect(all.map(({ isSampledHere }) => isSampledHere)).toEqual([true, true, false]);
  });

  it('samples a burst before it fills the memory', () => {
    const workload = new WorkloadRequests('a', new MemoryQuota(1e6), 0);
    const kept = Array.from({ length: 200_000 }, (_, id) => id).filter((id) =>
      workload.open(workload.pod('p'), traceOf(id), 1_000),
    );
    expect(kept[14_999]).toBe(14_999);
    expect(workload).toMatchObject({ isSampledHere: true, droppedMs: 0 });
  });

  it('samples whole traces of a busy workload, and leaves room for another namespace', () => {
    const memory = new MemoryQuota(4_000);
    const [busy, quiet] = ['busy', 'quiet'].map(
      (namespace) => new WorkloadRequests(namespace, memory, 0),
    ) as [WorkloadRequests, WorkloadRequests];
    const step = { kind: 'call', startMs: 0, endMs: 0 } as never;
    let key = 0;
    const serve = (workload: WorkloadRequests, nowMs: number): void => {
      key += 0x9e3779b1;
      for (const spanId of [2, 1]) {
        const trace = workload.open(workload.pod('a'), traceOf(key), nowMs);
        const head = spanId === 1 ? ({ kind: 'server', startMs: nowMs } as never) : null;
        const span = {
          spanId,
          parentId: spanId - 1,
          head,
          step: head ? null : step,
          weight: 1,
        };
        if (trace !== null) workload.add(trace, span, nowMs);
      }
    };
    for (let nowMs = 1_000; nowMs <= 90_000; nowMs += 1_000) {
      for (let count = 0; count < 500; count += 1) serve(busy, nowMs);
      serve(quiet, nowMs);
      for (const workload of [busy, quiet]) workload.advance(nowMs);
    }
    const { requests } = busy.finished(0);
    expect(requests.length).toBeGreaterThan(50);
    expect(requests.every(({ steps, weight }) => steps.length === 1 && weight > 1)).toBe(true);
    expect([busy.isSampled, busy.droppedMs < 45_000]).toEqual([true, true]);
    expect([quiet.isSampled, quiet.droppedMs]).toEqual([false, 0]);
    for (const workload of [busy, quiet]) workload.close();
    expect(memory.spare('busy', 0)).toBe(2_000);
  });
});
