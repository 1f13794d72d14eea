// SPDX-License-Identifier: Apache-2.0
/** SDKs with delta temporality say nothing of counters in idle times: when that is zero, and when unknown. */

import { describe, expect, it } from 'vitest';
import { redOfEntities } from '../../../../src/analysis/metrics/service-red.ts';
import type { MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import { Normaliser } from '../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, histogram } from '../../../fixtures/otlp/feed.ts';
import type { Message } from '../../../fixtures/otlp/oracle.ts';
import { gauge, logsRequest, metricsRequest, nano, POD } from '../../../fixtures/otlp/samples.ts';
import type { TestEngine } from '../test-engine.ts';
import { facts, level, NOW, series, storeOf, take, upsert, WEB } from './one-pod.ts';

const MINUTE = 60_000;
const HTTP = { entity: WEB, quantity: 'http.server.request.duration' };
const DELTA = 1;

/** A program that exports once a minute, from {@link NOW} on. */
class Program {
  readonly store: TestEngine = storeOf();
  readonly #normaliser = new Normaliser();

  /**
   * Exports at the end of a minute what came in it: 60 requests, or none.
   * @param startMs begin of the point; default the export before, as in most SDKs
   */
  export(minute: number, isBusy: boolean, startMs = NOW + minute * MINUTE): void {
    const timeMs = NOW + (minute + 1) * MINUTE;
    const served = histogram(HTTP.quantity, 60, { startMs, timeMs, temporality: DELTA });
    const threads = gauge('jvm.thread.count', [{ timeUnixNano: nano(timeMs), asInt: '7' }], '');
    this.send('metrics', metricsRequest(isBusy ? [served, threads] : [threads]), timeMs);
  }

  send(signal: 'metrics' | 'logs', message: Message, nowMs: number): void {
    this.store.ingest(feed(this.#normaliser, signal, message, nowMs), nowMs);
  }

  /** The rate over the minutes up to the end of one. */
  rate(minutes: number, minute: number) {
    const toMs = NOW + (minute + 1) * MINUTE;
    return this.store.metrics.rate(HTTP, { fromMs: toMs - minutes * MINUTE + 15_000, toMs });
  }
}

describe('a delta counter that is left out', () => {
  it('is zero while its sender goes on to export other metrics', () => {
    const program = new Program();
    for (let minute = 0; minute < 10; minute += 1) program.export(minute, minute % 5 === 0);
    expect(program.rate(10, 9)).toMatchObject({ known: true, count: 120, perSecond: 0.2 });
    const idle = { known: true, count: 0, perSecond: 0, silent: 0 };
    expect(program.rate(4, 9)).toMatchObject(idle);
    const toMs = NOW + 10 * MINUTE;
    const window = { fromMs: toMs - 3 * MINUTE, toMs };
    const red = redOfEntities(program.store, program.store.metrics.entities(), window);
    expect(red).toMatchObject({ known: true, requests: 0, silent: 0 });
  });

  it('covers the time since the export before, where a point begins with its first value', () => {
    const program = new Program();
    for (let minute = 0; minute < 10; minute += 1) {
      program.export(minute, true, NOW + (minute + 1) * MINUTE - 1_000);
    }
    expect(program.rate(9, 9)).toMatchObject({ count: 540, perSecond: 1 });
  });

  it('is unknown while nothing comes from its sender, and afterwards for that time', () => {
    const program = new Program();
    for (const minute of [0, 1, 2, 3]) program.export(minute, true);
    expect(program.rate(5, 9)).toEqual({ known: false, reason: 'stale' });
    for (const minute of [10, 11, 12]) program.export(minute, minute === 11);
    expect(program.rate(13, 12)).toMatchObject({ count: 300, coveredMs: 6 * MINUTE });
  });

  it('is unknown when only others speak for the container, or only its log records come', () => {
    const program = new Program();
    for (const minute of [0, 1, 2, 3]) program.export(minute, true);
    for (let minute = 4; minute < 10; minute += 1) {
      const timeMs = NOW + (minute + 1) * MINUTE;
      const usage = gauge('container.cpu.usage', [{ timeUnixNano: nano(timeMs), asDouble: 1 }], '');
      program.send('metrics', metricsRequest([usage], { ...POD, from: 'kubelet' }), timeMs);
      program.send('logs', logsRequest([{ timeUnixNano: nano(timeMs) }]), timeMs);
    }
    expect(program.rate(5, 9)).toEqual({ known: false, reason: 'stale' });
  });

  it('is unknown in the next life of the container until it comes again', () => {
    const program = new Program();
    for (const minute of [0, 1, 2, 3]) program.export(minute, true);
    upsert(program.store, [facts('web', { restartCount: 1, startedAtMs: NOW + 4 * MINUTE + 1 })]);
    for (const minute of [4, 5, 6]) program.export(minute, false);
    expect(program.rate(2, 6)).toEqual({ known: false, reason: 'absent' });
  });

  it('is unknown once its sender gave way to too many others of the container', () => {
    const store = storeOf();
    const served = (sender: string, timeMs: number): MetricPoint => ({
      kind: 'increment',
      series: series({ quantity: HTTP.quantity, attributes: [['worker', sender]], sender }),
      fromMs: timeMs - MINUTE,
      timeMs,
      value: 1,
      isDelta: true,
    });
    take(store, [served('first', NOW)]);
    const threads = series({ sender: 'first' });
    for (let minute = 1; minute <= 5; minute += 1) {
      take(store, [level(threads, NOW + minute * MINUTE, 7)], NOW + minute * MINUTE);
    }
    const toMs = NOW + 5 * MINUTE;
    const rate = () =>
      store.metrics.rate(
        { ...HTTP, attributes: { worker: 'first' } },
        { fromMs: NOW - MINUTE, toMs },
      );
    expect(rate()).toMatchObject({ known: true, count: 1, coveredMs: 6 * MINUTE });
    const others = Array.from({ length: 16 }, (_, index) => served(`other-${index}`, toMs));
    take(store, others, toMs);
    expect(rate()).toEqual({ known: false, reason: 'stale' });
  });

  it('stays known however long the program is idle, and gives its memory back when that is gone', () => {
    const program = new Program();
    program.export(0, true);
    for (let minute = 1; minute < 90; minute += 1) program.export(minute, false);
    expect(program.rate(5, 89)).toMatchObject({ known: true, count: 0 });
    const late = NOW + 200 * MINUTE;
    program.send('metrics', metricsRequest([], POD), late);
    program.send(
      'logs',
      logsRequest([{ timeUnixNano: nano(late) }], { 'service.name': 'x' }),
      late,
    );
    expect(program.store.counters().metrics).toMatchObject({ entities: 1, series: 1 });
  });
});
