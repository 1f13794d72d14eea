// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { Batch } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import { Columns } from '../../../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../../../src/ingestion/otlp/decode/decode.ts';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { wantedSpanAttributes } from '../../../../../src/ingestion/otlp/semantics/spans/wanted-attributes.ts';
import { feed, NOW } from '../../../../fixtures/otlp/feed.ts';
import { encode, type Message, REQUEST_TYPES } from '../../../../fixtures/otlp/oracle.ts';
import {
  logsRequest,
  nano,
  POD_CLAIM,
  serverSpan,
  tracesRequest,
} from '../../../../fixtures/otlp/samples.ts';

const attribute = (key: string, stringValue: string): Message => ({ key, value: { stringValue } });
const TRACE = Buffer.alloc(16, 0xab);
const SPAN = Buffer.alloc(8, 0xcd);
const IDS = { traceId: TRACE, spanId: SPAN };

const record = (change: Message = {}): Message => ({
  timeUnixNano: nano(NOW),
  severityNumber: 9,
  ...change,
});

/** Counts by quantity and the one attribute. */
const countsOf = (batch: Batch): Record<string, number> => {
  const counts: Record<string, number> = {};
  for (const point of batch.metrics ?? []) {
    if (point.kind !== 'increment') throw new Error(`a ${point.kind} of logs`);
    const [key, value] = point.series.attributes[0]!;
    const name = `${point.series.quantity} ${key}=${value}`;
    counts[name] = (counts[name] ?? 0) + point.value;
  }
  return counts;
};

const logs = (records: Message[], normaliser = new Normaliser()): Batch =>
  feed(normaliser, 'logs', logsRequest(records));

describe('Normaliser, logs', () => {
  it('counts records by severity, by number and else by text', () => {
    const of = (severityNumber: number, severityText = '') =>
      record({ severityNumber, severityText });
    const numbers = Array.from({ length: 24 }, (_, index) => of(index + 1, 'ERROR'));
    const texts = ['warning', 'Critical', 'info', 'loud', '', 'ERROR3', 'emerg'].map((text) =>
      of(0, text),
    );
    expect(countsOf(logs([...numbers, ...texts, of(25)]))).toEqual({
      'log.records severity=TRACE': 4,
      'log.records severity=DEBUG': 4,
      'log.records severity=INFO': 5,
      'log.records severity=WARN': 5,
      'log.records severity=ERROR': 5,
      'log.records severity=FATAL': 6,
      'log.records severity=UNSPECIFIED': 3,
    });
  });

  it('makes one increment of the records of a second, at the time of the last', () => {
    const batch = logs([
      record({ severityNumber: 17, ...IDS }),
      record({ severityNumber: 17, timeUnixNano: nano(NOW + 400) }),
      record({ severityNumber: 17, timeUnixNano: nano(NOW + 1_500) }),
      record({ ...IDS }),
    ]);
    expect(batch).toMatchObject({ items: 4, rejected: 0 });
    const errors = batch.metrics?.filter((point) => point.series.attributes[0]?.[1] === 'ERROR');
    expect(errors).toEqual([
      {
        kind: 'increment',
        series: expect.objectContaining({ claim: POD_CLAIM, scope: 'container' }),
        fromMs: null,
        timeMs: NOW + 400,
        value: 2,
      },
      expect.objectContaining({ timeMs: NOW + 1_500, value: 1 }),
    ]);
  });

  it('takes the time of observation, else of reception, and none that cannot be', () => {
    const normaliser = new Normaliser();
    const batch = logs(
      [
        record({ timeUnixNano: '0', observedTimeUnixNano: nano(NOW - 5_000) }),
        record({ timeUnixNano: '0' }),
        record({ timeUnixNano: nano(NOW + 400_000) }),
        record({ timeUnixNano: '1' }),
      ],
      normaliser,
    );
    expect(batch.metrics?.map(({ timeMs }) => timeMs)).toEqual([NOW - 5_000, NOW]);
    expect([batch.rejected, normaliser.counters.unused]).toEqual([0, 2]);
  });

  it('counts events by the field, else by the older attribute', () => {
    expect(
      countsOf(
        logs([
          record({ eventName: 'user.login' }),
          record({ attributes: [attribute('event.name', 'user.login')] }),
          record({ eventName: 'x'.repeat(600) }),
        ]),
      ),
    ).toEqual({ 'log.records severity=INFO': 3, 'log.events event.name=user.login': 2 });
  });

  it('counts an exception once, whether the span, the record or both tell of it, in any order', () => {
    const of = (type: string) => ({ attributes: [attribute('exception.type', type)] });
    const inLog = logsRequest([record({ ...IDS, severityNumber: 17, ...of('TimeoutError') })]);
    const inSpan = tracesRequest([
      serverSpan(NOW, {
        ...IDS,
        events: [
          { timeUnixNano: nano(NOW), name: 'exception', ...of('TimeoutError') },
          { timeUnixNano: nano(NOW), name: 'exception', ...of('KeyError') },
          { timeUnixNano: nano(NOW), name: 'message', ...of('Other') },
        ],
      }),
    ]);
    const message = { logs: inLog, traces: inSpan };
    const countIn = (order: readonly ('logs' | 'traces')[]) => {
      const normaliser = new Normaliser();
      const points = order.flatMap((each) => feed(normaliser, each, message[each]).metrics ?? []);
      const counts = countsOf({ metrics: points } as unknown as Batch);
      return [counts, normaliser.counters.repeatedExceptions];
    };
    const expected = {
      'log.records severity=ERROR': expect.any(Number),
      'exceptions exception.type=TimeoutError': 1,
      'exceptions exception.type=KeyError': 1,
    };
    expect(countIn(['logs', 'traces', 'traces'])).toEqual([expected, 3]);
    // Of log records that come again, nothing is looked at.
    expect(countIn(['traces', 'logs', 'logs'])).toEqual([expected, 1]);
  });

  it('reads each variant of a flag once from the events of spans', () => {
    const events = ['off', 'off', 'on'].map((variant) => ({
      timeUnixNano: nano(NOW),
      name: 'feature_flag.evaluation',
      attributes: [
        attribute('feature_flag.key', 'cache'),
        attribute('feature_flag.result.variant', variant),
      ],
    }));
    const request = tracesRequest([serverSpan(NOW, { ...IDS, events })]);
    expect(feed(new Normaliser(), 'traces', request).changes).toMatchObject([
      { flag: 'cache', variant: 'off', timeMs: NOW },
      { flag: 'cache', variant: 'on', timeMs: NOW },
    ]);
  });

  it('needs no attributes but those that the receiver decodes', () => {
    const columns = new Columns();
    const more = attribute('exception.stacktrace', 'at main');
    const attributes = [more, attribute('exception.type', 'E'), attribute('event.name', 'e')];
    const event = { timeUnixNano: nano(NOW), name: 'exception', attributes };
    const messages = {
      logs: logsRequest([record({ attributes })]),
      traces: tracesRequest([serverSpan(NOW, { ...IDS, events: [event] })]),
    };
    const counts = (['logs', 'traces'] as const).map((signal) => {
      const body = encode(REQUEST_TYPES[signal], messages[signal]);
      const job = {
        signal,
        contentType: 'protobuf',
        encoding: '',
        body,
        limitBytes: 1 << 20,
      } as const;
      columns.want(wantedSpanAttributes());
      expect(decodeRequest(job, columns).kind).toBe('decoded');
      return countsOf(new Normaliser().normalise(columns, NOW));
    });
    expect(counts).toEqual([
      {
        'log.records severity=INFO': 1,
        'log.events event.name=e': 1,
        'exceptions exception.type=E': 1,
      },
      { 'exceptions exception.type=E': 1 },
    ]);
  });

  it('counts exceptions without a trace each, and leaves no trace of a batch taken back', () => {
    const exception = { attributes: [attribute('exception.type', 'E')] };
    expect(countsOf(logs([record(exception), record(exception)]))).toMatchObject({
      'exceptions exception.type=E': 2,
    });
    const normaliser = new Normaliser();
    const message = [record({ ...exception, ...IDS })];
    logs(message, normaliser);
    normaliser.rollback();
    expect(countsOf(logs(message, normaliser))).toMatchObject({ 'exceptions exception.type=E': 1 });
  });

  it('has one series for all types of exceptions beyond its limit', () => {
    const many = Array.from({ length: 5_000 }, (_, index) =>
      record({ attributes: [attribute('exception.type', `E${index}`)] }),
    );
    const batch = logs(many);
    const series = new Set(batch.metrics?.map((point) => point.series));
    expect(series.size).toBeLessThan(140);
    const counts = countsOf(batch);
    expect(counts['exceptions otel.metric.overflow=true']).toBeGreaterThan(4_800);
    expect(Object.values(counts).reduce((sum, count) => sum + count, 0)).toBe(10_000);
  });

  it('counts a record of nobody as unidentified', () => {
    const normaliser = new Normaliser();
    const batch = feed(normaliser, 'logs', logsRequest([record()], {}));
    expect([batch.metrics, normaliser.counters.unidentified]).toEqual([undefined, 1]);
  });
});
