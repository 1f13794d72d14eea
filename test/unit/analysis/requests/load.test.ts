// SPDX-License-Identifier: Apache-2.0
/** A program that is scraped, or measures its requests, and sends spans too: each request counts once. */

import { describe, expect, it } from 'vitest';
import type { SignalKind } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { Normaliser } from '../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, histogram } from '../../../fixtures/otlp/feed.ts';
import type { Message } from '../../../fixtures/otlp/oracle.ts';
import { metricsRequest, POD, serverSpan, tracesRequest } from '../../../fixtures/otlp/samples.ts';
import { facts, NOW } from '../metrics/one-pod.ts';
import { TestEngine } from '../test-engine.ts';

const MINUTE = 60_000;
const START = NOW - 20 * MINUTE;
const SPEC = { resolutionMs: MINUTE, windowBuckets: 30 };
/** What a Collector says of a program that it scrapes: the pod is the same, the rest is not. */
const SCRAPED = {
  ...POD,
  'service.name': 'kubernetes-pods',
  'service.instance.id': '10.0.0.7:8080',
};

/** A pod with ten requests in each minute, told by spans, by a scraped metric, or by both. */
class Program {
  readonly #normaliser = new Normaliser();
  readonly #store = new TestEngine();
  #spanId = 0;

  constructor() {
    const started = { startedAtMs: START - MINUTE, podCreatedAtMs: START - MINUTE };
    const delta = { kind: 'upsert', podUid: 'uid-1', containers: [facts('web', started)] } as const;
    this.#store.apply([delta]);
    this.#store.windows.select(new Map([['uid-1/web', new Map([[MINUTE, 30]])]]));
  }

  spans(minute: number): void {
    const spans = Array.from({ length: 10 }, (_, index) => {
      this.#spanId += 1;
      const spanId = Buffer.alloc(8);
      spanId.writeUInt32BE(this.#spanId);
      return serverSpan(START + minute * MINUTE + (index + 0.5) * 6_000, { spanId });
    });
    this.#feed('traces', tracesRequest(spans), minute);
  }

  /**
   * Read at the end of a minute, or a moment before.
   * @param resource of the metric; default as a scraping Collector has it
   */
  scrape(minute: number, resource: Record<string, string> = SCRAPED, earlierMs = 0): void {
    const times = { startMs: START - MINUTE, timeMs: START + (minute + 1) * MINUTE - earlierMs };
    const metric = histogram('http.server.request.duration', 10 * (minute + 2), times);
    this.#feed('metrics', metricsRequest([metric], resource), minute);
  }

  /** Counts of routes since the process began, read at the end of a minute. */
  count(minute: number, routes: readonly number[], isNewestFirst = false): void {
    const times = { startMs: START - 1_000, timeMs: START + (minute + 1) * MINUTE };
    const series = routes.map((count, route) =>
      histogram('http.server.request.duration', count, {
        ...times,
        point: { attributes: [{ key: 'http.route', value: { stringValue: `/${route}` } }] },
      }),
    );
    const metrics = isNewestFirst ? series.toReversed() : series;
    this.#feed('metrics', metricsRequest(metrics, SCRAPED), minute);
  }

  /** All requests from the beginning up to the end of a minute. */
  total(minute: number): number {
    const [container] = this.#store
      .view([{ podUid: 'uid-1', container: 'web' }], SPEC)
      .containers();
    const counts = container?.requests()?.count ?? new Float64Array();
    expect(counts.length).toBeLessThanOrEqual(minute + 2);
    return counts.reduce((sum, count) => sum + count, 0);
  }

  #feed(signal: SignalKind, message: Message, minute: number): void {
    const nowMs = START + (minute + 1) * MINUTE;
    const batch = feed(this.#normaliser, signal, message, nowMs);
    this.#store.ingest(batch, nowMs);
  }
}

describe('requests of a container that spans and a metric tell of', () => {
  it('count once', () => {
    const program = new Program();
    for (let minute = 0; minute < 12; minute += 1) {
      program.spans(minute);
      program.scrape(minute);
    }
    expect(program.total(12)).toBe(120);
  });

  it('are told by spans while a metric counts nothing, such as that of an idle port', () => {
    const program = new Program();
    for (let minute = 0; minute < 12; minute += 1) {
      program.spans(minute);
      program.count(minute, [7]);
    }
    expect(program.total(12)).toBe(120);
  });

  it('count once when they come in bursts with idle times between', () => {
    const program = new Program();
    let count = 0;
    for (let minute = 0; minute < 16; minute += 1) {
      if (minute % 8 < 2) {
        program.spans(minute);
        count += 10;
      }
      program.count(minute, [count]);
    }
    expect(program.total(16)).toBeCloseTo(40);
  });

  it.each([
    ['first', true],
    ['last', false],
  ])('count in full when a new route comes %s in an export', (_, isFirst) => {
    const program = new Program();
    for (let minute = 0; minute < 12; minute += 1) {
      program.spans(minute);
      const old = 10 * (minute + 1);
      const routes = minute < 6 ? [old] : [old - 1, 1];
      program.count(minute, routes, isFirst);
    }
    expect(program.total(12)).toBe(120);
  });

  it('are told by the metrics of preforked workers, which come moments after one another', () => {
    const program = new Program();
    for (let minute = 0; minute < 12; minute += 1) {
      // Only those of one worker are sampled.
      program.spans(minute);
      for (const worker of [2, 1, 0]) {
        program.scrape(minute, { ...POD, 'service.instance.id': `worker-${worker}` }, 50 * worker);
      }
    }
    // The first minute had only spans, which the second export shows to be a sample.
    expect(program.total(12)).toBeCloseTo(11 * 30);
  });

  it('go on when the metric comes later', () => {
    const program = new Program();
    for (let minute = 0; minute < 12; minute += 1) {
      program.spans(minute);
      if (minute >= 5) program.scrape(minute);
    }
    expect(program.total(12)).toBeCloseTo(120, -1);
  });

  it.each([
    ['scraped', SCRAPED],
    ['sent by the program itself', POD],
  ])('are told by spans again when the metric has fallen silent: %s', (_, resource) => {
    const program = new Program();
    for (let minute = 0; minute < 12; minute += 1) {
      program.spans(minute);
      if (minute < 5) program.scrape(minute, resource);
    }
    // What came while nobody knew that the metric was gone is not made up.
    expect(program.total(12)).toBeGreaterThan(80);
    expect(program.total(12)).toBeLessThan(121);
  });
});
