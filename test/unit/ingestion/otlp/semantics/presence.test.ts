// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { SignalKind } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, histogram, NOW, point } from '../../../../fixtures/otlp/feed.ts';
import type { Message } from '../../../../fixtures/otlp/oracle.ts';
import {
  gauge,
  logsRequest,
  metricsRequest,
  POD_CLAIM,
  serverSpan,
  tracesRequest,
} from '../../../../fixtures/otlp/samples.ts';

const signalsOf = (signal: SignalKind, message: Message) => {
  const { presence } = feed(new Normaliser(), signal, message);
  return presence?.map((each) => each.signals);
};

describe('presence', () => {
  it('tells traces from spans that served somebody', () => {
    expect(signalsOf('traces', tracesRequest([serverSpan(NOW)]))).toEqual([['traces', 'red']]);
    expect(signalsOf('traces', tracesRequest([serverSpan(NOW, { kind: 5 })]))).toEqual([
      ['traces', 'red'],
    ]);
    expect(signalsOf('traces', tracesRequest([serverSpan(NOW, { kind: 3 })]))).toEqual([
      ['traces'],
    ]);
  });

  it.each([
    ['container.memory.working_set', 'By'],
    ['k8s.pod.cpu.usage', '{cpu}'],
    ['jvm.memory.used', 'By'],
    ['container.memory.rss', 'KiBy'],
  ])('takes %s in %s for resources', (name, unit) => {
    expect(signalsOf('metrics', metricsRequest([gauge(name, [point(NOW)], unit)]))).toEqual([
      ['resources'],
    ]);
  });

  it.each(['http.server.request.duration', 'http.server.duration', 'rpc.server.call.duration'])(
    'takes %s for RED',
    (name) => {
      const metric = histogram(name, 3, { timeMs: NOW });
      expect(signalsOf('metrics', metricsRequest([metric]))).toEqual([['red']]);
    },
  );

  it('joins what one sender sends in several metrics, with the claim of its resource', () => {
    const both = [
      gauge('container.memory.rss', [point(NOW)]),
      histogram('http.server.request.duration', 3, { timeMs: NOW }),
    ];
    const { presence } = feed(new Normaliser(), 'metrics', metricsRequest(both));
    expect(presence).toEqual([{ claim: POD_CLAIM, signals: ['red', 'resources'] }]);
  });

  it('takes any log record for logs', () => {
    expect(signalsOf('logs', logsRequest([{ timeUnixNano: '1' }]))).toEqual([['logs']]);
  });

  it('says nothing of empty metrics, other metrics, broken ids and senders that name no pod', () => {
    expect(signalsOf('metrics', metricsRequest([gauge('jvm.memory.used', [])]))).toBeUndefined();
    expect(
      signalsOf('metrics', metricsRequest([gauge('queue.depth', [point(NOW)])])),
    ).toBeUndefined();
    const broken = serverSpan(NOW, { traceId: Buffer.alloc(3, 1) });
    expect(signalsOf('traces', tracesRequest([broken]))).toBeUndefined();
    const timeless = serverSpan(NOW, { endTimeUnixNano: '0' });
    expect(signalsOf('traces', tracesRequest([timeless]))).toBeUndefined();
    const refused = gauge('jvm.memory.used', [point(NOW, { timeUnixNano: '0' })]);
    expect(signalsOf('metrics', metricsRequest([refused]))).toBeUndefined();
    const closed = gauge('container.memory.rss', [point(NOW, { flags: 1 })]);
    expect(signalsOf('metrics', metricsRequest([closed]))).toBeUndefined();
    const nameless = { 'service.name': 'web' };
    expect(signalsOf('traces', tracesRequest([serverSpan(NOW)], nameless))).toBeUndefined();
  });
});
