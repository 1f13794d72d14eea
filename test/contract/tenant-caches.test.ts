// SPDX-License-Identifier: Apache-2.0
// Two tenants send telemetry that is equal in all that a cache could use as its key, and differs only in some marked texts.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createEngine, engineSink } from '../../src/analysis/engine.ts';
import { DETECTORS } from '../../src/analysis/registry.ts';
import { visibleIn } from '../../src/base/domain/diagnosis/disturbance.ts';
import { CONCURRENCY_ATTRIBUTES, SPAN_KIND } from '../../src/base/domain/telemetry/telemetry.ts';
import { Ingest } from '../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../src/ingestion/otlp/semantics/normalise.ts';
import { inProcessAnalysis } from '../../src/offline/simulate/in-process-analysis.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { bodyOf, type Item, line, span } from '../bench/rca/stage.ts';
import { ofLength } from '../length.ts';

const WORDS = { payroll: 'invoice', shop: 'voucher' } as const;
type Namespace = keyof typeof WORDS;
const NAMESPACES = Object.keys(WORDS) as Namespace[];

/** Both tenants have a pod and a service of this name. */
const WEB = { service: 'web', pod: 'web-1' };
const STEP_MS = 5_000;
const FAULT_STEP = 26;

const STATEMENTS = {
  postgresql: (word: string) => `UPDATE ${word} SET state = $1 WHERE id = 7`,
  mongodb: (word: string) => `{"q":{"_id":"?"},"u":{"$set":{"${word}":"?"}}}`,
  redis: (word: string) => `JSON.MERGE ${word} ?`,
  elasticsearch: (word: string) => `{"query":{"term":{"${word}":"?"}}}`,
};
const TEXTS = [
  'request',
  'route',
  'step',
  'statement',
  'database',
  'host',
  'error',
  'log',
] as const;

const FAULTS = ['retries', 'errors', 'slow'] as const;

const scenarios = fc.record({
  order: fc.shuffledSubarray(NAMESPACES, { minLength: 2 }),
  isRestricted: fc.boolean(),
  hasSameIds: fc.boolean(),
  // One operation for each fault, since each has its own detectors.
  operations: fc.tuple(
    ...FAULTS.map((fault) =>
      fc.record({
        fault: fc.constant(fault),
        system: fc.constantFrom(...(Object.keys(STATEMENTS) as (keyof typeof STATEMENTS)[])),
        marked: fc.subarray([...TEXTS], { minLength: 1 }),
      }),
    ),
  ),
});
type Scenario = typeof scenarios extends fc.Arbitrary<infer T> ? T : never;

const requestOf = (
  { system, marked, fault }: Scenario['operations'][number],
  { word, id, endMs, isFaulty }: { word: string; id: number; endMs: number; isFaulty: boolean },
): readonly Item[] => {
  const text = (which: (typeof TEXTS)[number]) =>
    `${marked.includes(which) ? word : 'same'}${fault}`;
  const idOf = (step: number) => `${10 * id + step}`.padStart(16, '0');
  const traceId = `${id}`.padStart(32, '0');
  const attempts = isFaulty && fault === 'retries' ? 6 : 1;
  const stepMs = isFaulty && fault === 'slow' ? 900 : 25;
  const isFailed = isFaulty && fault === 'errors';
  const startMs = endMs - (attempts + 1) * stepMs;
  const error = `OptimisticLockError ${text('error')}`;
  return [
    ...Array.from({ length: attempts }, (_, at) =>
      span(WEB, {
        traceId,
        spanId: idOf(at + 1),
        parentSpanId: idOf(0),
        kind: SPAN_KIND.client,
        error,
        startMs: startMs + at * stepMs,
        endMs: startMs + (at + 1) * stepMs - 1,
        name: `update ${text('step')}`,
        isFailed: isFailed || at < attempts - 1,
        attributes: {
          'db.system.name': system,
          'db.namespace': text('database'),
          'server.address': text('host'),
          'db.query.text': STATEMENTS[system](text('statement')),
        },
      }),
    ),
    span(WEB, {
      traceId,
      spanId: idOf(0),
      parentSpanId: '',
      kind: SPAN_KIND.server,
      name: `POST /${text('request')}`,
      startMs,
      endMs,
      isFailed,
      error,
      attributes: { 'http.request.method': 'POST', 'http.route': `/${text('route')}` },
    }),
    line(WEB, endMs, isFaulty ? 'ERROR' : 'INFO', `cannot save the ${text('log')} now`, {
      traceId,
      spanId: idOf(0),
    }),
  ];
};

/** An engine with every detector on one workload of each tenant. */
const start = () => {
  const clock = new VirtualClock(Date.UTC(2026, 5, 1));
  const engine = createEngine({ detectors: DETECTORS });
  const ingest = new Ingest({
    normaliser: new Normaliser(),
    sink: engineSink(engine, clock),
    limitBytes: 2 ** 22,
  });
  ingest.want(CONCURRENCY_ATTRIBUTES);
  for (const namespace of NAMESPACES) {
    const workload = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      namespace,
      name: 'web',
      uid: namespace,
    };
    const container = {
      ref: { pod: { namespace, name: WEB.pod, uid: namespace }, workload, container: 'main' },
      templateHash: 'first',
      memoryLimitBytes: null,
      restartCount: 0,
      startedAtMs: 1,
      podCreatedAtMs: 1,
      podReady: true,
      lastTermination: null,
    };
    const service = { namespace, name: 'web', ips: [], selector: { app: 'web' } };
    engine.apply(
      [{ kind: 'upsert', podUid: namespace, containers: [container], labels: service.selector }],
      [{ kind: 'upsert', service }],
    );
  }
  engine.bind(
    NAMESPACES.flatMap((namespace) =>
      DETECTORS.map(({ id }) => ({
        trigger: {
          policyUid: namespace,
          policyNamespace: namespace,
          policyName: 'all',
          trigger: id,
        },
        detector: id,
        params: id === 'LogText' ? { contains: 'failed' } : {},
        containers: [`${namespace}/main`],
      })),
    ),
  );
  const analysis = inProcessAnalysis(engine, clock);
  const shown = { payroll: '', shop: '' };
  return {
    clock,
    /** The evidence, diagnoses, recent requests and baselines of each tenant so far. */
    shown,
    send: async (namespace: Namespace, items: readonly Item[], isRestricted = false) => {
      for (const [signal, own] of Map.groupBy(items, (each) => each.signal))
        await ingest.accept({
          signal,
          contentType: 'json',
          encoding: '',
          receivedAtMs: clock.wallMs(),
          ...(isRestricted && { speaksFor: [namespace] }),
          body: bodyOf(signal, own, namespace),
        });
    },
    evaluate: async () => {
      await clock.advance(STEP_MS);
      const nowMs = clock.wallMs();
      engine.expire(nowMs);
      for (const evidence of engine.tick(nowMs))
        shown[evidence.subject.pod.namespace as Namespace] += JSON.stringify(evidence);
    },
    inspect: async () => {
      const nowMs = clock.wallMs();
      const { disturbances } = await analysis.query({ kind: 'disturbances', nowMs });
      const { text } = await analysis.query({ kind: 'save', cursor: null, nowMs });
      for (const namespace of NAMESPACES) {
        const workload = { namespace, kind: 'Deployment', name: 'web' };
        shown[namespace] += JSON.stringify([
          disturbances
            .filter((each) => JSON.stringify(each).includes(`"uid":"${namespace}"`))
            .map((each) => visibleIn(namespace, each)),
          await analysis.query({ kind: 'requests', workload, nowMs }),
          text
            .split('\n')
            .filter((entry) => entry.startsWith(`{"kind":"workload","uid":"${namespace}"`)),
        ]);
      }
    },
  };
};

const expectOwnTextOnly = (shown: Readonly<Record<Namespace, string>>): void => {
  const wordsIn = (text: string) => [...new Set(text.toLowerCase().match(/invoice|voucher/g))];
  expect(NAMESPACES.map((each) => wordsIn(shown[each]))).toEqual([['invoice'], ['voucher']]);
};

/** Each text alone is marked once, beside a statement that only the name of its span describes. */
const SINGLE_TEXTS = TEXTS.map((text): [Scenario] => [
  {
    order: NAMESPACES,
    isRestricted: false,
    hasSameIds: false,
    operations: FAULTS.map((fault) => ({ fault, system: 'mongodb', marked: [text] })),
  },
]);

it('shows no tenant a text of the other', () =>
  fc.assert(
    fc.property(scenarios, async ({ order, isRestricted, hasSameIds, operations }) => {
      const { clock, shown, send, evaluate, inspect } = start();
      // Whatever is drawn, each tenant has one text that it must see.
      for (const each of order) await send(each, [line(WEB, clock.wallMs(), 'ERROR', WORDS[each])]);
      // Equal ids make one trace of both tenants. A fault then crosses over, and with it the names of databases and hosts.
      const isPrivate = (text: string) => !hasSameIds || (text !== 'database' && text !== 'host');
      const own = operations.map((each) => ({ ...each, marked: each.marked.filter(isPrivate) }));
      for (let step = 0; step < FAULT_STEP + 12; step += 1) {
        for (const [tenant, namespace] of order.entries()) {
          const items = Array.from({ length: 9 }, (_, at) =>
            requestOf(own[at % own.length]!, {
              word: WORDS[namespace],
              id: 1 + at + 100 * step + (hasSameIds ? 0 : 10_000 * tenant),
              endMs: clock.wallMs() - 500 * at,
              isFaulty: step >= FAULT_STEP,
            }),
          );
          await send(namespace, items.flat(), isRestricted);
        }
        await evaluate();
      }
      await inspect();
      expectOwnTextOnly(shown);
    }),
    { examples: SINGLE_TEXTS, numRuns: SINGLE_TEXTS.length + ofLength(3, 100), endOnFailure: true },
  ));

it('does not name a step after the span of a database in another namespace', async () => {
  const { clock, shown, send, evaluate, inspect } = start();
  for (let id = 1; id < 10; id += 1) {
    const endMs = clock.wallMs();
    const fields = {
      traceId: `${id}`.padStart(32, '0'),
      startMs: endMs - 50,
      endMs,
      kind: SPAN_KIND.server,
    };
    const [request, query, answer] = [1, 2, 3].map((step) => `${id}${step}`.padStart(16, '0')) as [
      string,
      string,
      string,
    ];
    await send('shop', [
      span(WEB, { ...fields, spanId: request, parentSpanId: '', name: `GET /${WORDS.shop}` }),
      span(WEB, {
        ...fields,
        spanId: query,
        parentSpanId: request,
        name: 'select',
        kind: SPAN_KIND.client,
        attributes: { 'db.system.name': 'clickhouse', 'server.address': 'web.payroll' },
      }),
    ]);
    // The database continues the trace from a comment in the statement, which names the request and not the query.
    await send('payroll', [
      span(WEB, {
        ...fields,
        spanId: answer,
        parentSpanId: request,
        name: `read ${WORDS.payroll}`,
      }),
    ]);
    await evaluate();
  }
  await inspect();
  expectOwnTextOnly(shown);
});
