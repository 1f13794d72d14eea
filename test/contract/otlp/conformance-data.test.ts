// SPDX-License-Identifier: Apache-2.0
/** The points of OTLP that concern what is sent, over both transports. */
import { describe, expect } from 'vitest';
import type { SignalKind } from '../../../src/base/domain/telemetry/telemetry.ts';
import { Columns } from '../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../src/ingestion/otlp/decode/decode.ts';
import { conformance } from '../../fixtures/otlp/conformance.ts';
import { histogram } from '../../fixtures/otlp/feed.ts';
import { call, frame, GRPC_PATHS } from '../../fixtures/otlp/grpc-client.ts';
import { callByGrpcJs } from '../../fixtures/otlp/grpc-js-client.ts';
import { JSON_TYPE, send, statusOf } from '../../fixtures/otlp/http-client.ts';
import { decode, encode, type Message, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { jsonOf } from '../../fixtures/otlp/otlp-json.ts';
import { expected, rebuild } from '../../fixtures/otlp/rebuild.ts';
import type { Rig } from '../../fixtures/otlp/receiver-rig.ts';
import { receiverSuite } from '../../fixtures/otlp/receiver-suite.ts';
import {
  gauge,
  logsRequest,
  metricsRequest,
  nano,
  serverSpan,
  tracesRequest,
} from '../../fixtures/otlp/samples.ts';
import { delimited, unknownField } from '../../fixtures/otlp/wire.ts';

const { start, connect } = receiverSuite();

/** Sends one request by gRPC and by HTTP; each must succeed. Gives the responses, decoded. */
const byBoth = async (rig: Rig, signal: SignalKind, body: Buffer): Promise<Message[]> => {
  const grpc = await callByGrpcJs(rig.grpcPort, body, { path: GRPC_PATHS[signal] });
  expect(grpc.code).toBe(0);
  const http = await send(rig.httpPort, { path: `/v1/${signal}`, body });
  expect(http.status).toBe(200);
  return [grpc.response, http.body].map((bytes) => decode('ExportResponse', bytes));
};

const json = (rig: Rig, signal: SignalKind, text: string) =>
  send(rig.httpPort, { path: `/v1/${signal}`, headers: JSON_TYPE, body: Buffer.from(text) });

/** What our columns say of a body of JSON; a text when it is refused. */
const readJson = (signal: SignalKind, text: string): unknown => {
  const columns = new Columns();
  const body = Buffer.from(text);
  const request = { signal, contentType: 'json', encoding: '', body, limitBytes: 1 << 20 } as const;
  const outcome = decodeRequest(request, columns);
  return outcome.kind === 'decoded' ? rebuild(columns) : outcome.kind;
};

/** What the oracle says of the same request as protobuf. */
const oracle = (signal: SignalKind, message: Message): unknown =>
  expected(signal, decode(REQUEST_TYPES[signal], encode(REQUEST_TYPES[signal], message)));

describe('OTLP data', () => {
  conformance(23, 'both', 'ignores fields 100, 1000 and 536870911 of each wire type', async () => {
    const rig = await start();
    const unknown = Buffer.concat([100, 1_000, 536_870_911].map(unknownField));
    const wrap = (field: number, content: Buffer) =>
      delimited(field, Buffer.concat([unknown, content, unknown]));
    const time = (field: number) => {
      const out = Buffer.alloc(9, (field << 3) | 1);
      out.writeBigUInt64LE(BigInt(nano(Date.now())), 1);
      return out;
    };
    const text = (value: string) => wrap(2, delimited(1, Buffer.from(value)));
    const attribute = wrap(1, Buffer.concat([delimited(1, Buffer.from('k8s.pod.uid')), text('u')]));
    const scope = wrap(1, delimited(1, Buffer.from('scope')));
    const resource = wrap(1, attribute);
    const value = Buffer.concat([Buffer.from([0x21]), Buffer.alloc(8)]);
    const items: Record<SignalKind, Buffer> = {
      metrics: Buffer.concat([
        delimited(1, Buffer.from('container.memory.rss')),
        delimited(3, Buffer.from('By')),
        wrap(5, wrap(1, Buffer.concat([time(3), value]))),
      ]),
      traces: Buffer.concat([
        delimited(1, Buffer.alloc(16, 1)),
        delimited(2, Buffer.alloc(8, 1)),
        Buffer.from([0x30, 2]),
        time(7),
        time(8),
        wrap(11, time(1)),
        wrap(13, delimited(1, Buffer.alloc(16, 2))),
        wrap(15, Buffer.from([0x18, 2])),
      ]),
      logs: Buffer.concat([time(1), wrap(5, delimited(1, Buffer.from('text')))]),
    };
    for (const signal of ['metrics', 'traces', 'logs'] as const) {
      const message = Buffer.concat([
        unknown,
        wrap(1, Buffer.concat([resource, wrap(2, Buffer.concat([scope, wrap(2, items[signal])]))])),
        unknown,
      ]);
      // The oracle takes it for the same as without.
      expect(decode(REQUEST_TYPES[signal], message)).toBeDefined();
      expect(await byBoth(rig, signal, message)).toEqual([{}, {}]);
    }
    expect(rig.sink.batches.map(({ items: n, rejected }) => [n, rejected])).toEqual(
      new Array(6).fill([1, 0]),
    );
    expect(rig.sink.batches[0]?.gauges).toMatchObject([{ claim: { podUid: 'u' }, value: 0 }]);
    expect(rig.sink.batches[2]?.requests).toMatchObject([{ claim: { podUid: 'u' }, count: 1 }]);
  });

  conformance(23, 'http', 'ignores unknown keys of JSON with all that they hold', async () => {
    const rig = await start();
    const junk = '"resource_metrics":[{}],"x":{"y":[1,{"z":null},"\\u0000"],"w":-1e-9},"v":[[[]]]';
    const point = `{${junk},"timeUnixNano":"${nano(Date.now())}","asDouble":1.5}`;
    const text = `{${junk},"resourceMetrics":[{${junk},"resource":{${junk},"attributes":[{${junk},"key":"k8s.pod.uid","value":{${junk},"stringValue":"u"}}]},"scopeMetrics":[{${junk},"metrics":[{${junk},"name":"container.memory.rss","unit":"By","gauge":{${junk},"dataPoints":[${point}]}}]}]}]}`;
    expect((await json(rig, 'metrics', text)).body.toString()).toBe('{}');
    expect(rig.sink.batches[0]?.gauges).toMatchObject([{ claim: { podUid: 'u' }, value: 1.5 }]);
  });

  conformance(24, 'http', 'reads good JSON as the oracle reads the same as protobuf', async () => {
    const rig = await start();
    const traceId = Buffer.from('5B8EFFF798038103D269B633813FC60C', 'hex');
    const spanId = Buffer.from('EEE19B7EC3C1B174', 'hex');
    const linked = { traceId, spanId };
    const ids = '"traceId":"5B8EFFF798038103D269B633813FC60C","spanId":"eee19b7ec3c1b174"';
    const span = (content: string) =>
      `{"resourceSpans":[{"scopeSpans":[{"spans":[{${content}}]}]}]}`;
    const spans = (content: Message): Message => ({
      resourceSpans: [{ scopeSpans: [{ spans: [content] }] }],
    });
    const point = (content: string) =>
      `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"gauge":{"dataPoints":[{${content}}]}}]}]}]}`;
    const points = (content: Message): Message => ({
      resourceMetrics: [{ scopeMetrics: [{ metrics: [{ gauge: { dataPoints: [content] } }] }] }],
    });
    const log = (content: string) =>
      `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{${content}}]}]}]}`;
    const logs = (content: Message): Message => ({
      resourceLogs: [{ scopeLogs: [{ logRecords: [content] }] }],
    });
    const any = (value: string) => log(`"body":${value}`);
    const body = (value: Message): Message => logs({ body: value });
    const table: [SignalKind, string, Message][] = [
      // Ids in any case, also in links, exemplars and logs.
      ['traces', span(ids), spans(linked)],
      ['traces', span(`${ids},"parentSpanId":""`), spans(linked)],
      ['traces', span(`"links":[{${ids}}]`), spans({ links: [linked] })],
      [
        'metrics',
        point(`"exemplars":[{${ids},"asInt":"-1"}]`),
        points({ exemplars: [{ ...linked, asInt: '-1' }] }),
      ],
      ['logs', log(ids), logs(linked)],
      // Enums are integers.
      ['traces', span('"kind":2,"status":{"code":2}'), spans({ kind: 2, status: { code: 2 } })],
      ['traces', span('"kind":77'), spans({ kind: 77 })],
      ['logs', log('"severityNumber":9'), logs({ severityNumber: 9 })],
      // 64-bit integers, as a string or a number, to the last bit.
      ['metrics', point('"asInt":"9223372036854775807"'), points({ asInt: '9223372036854775807' })],
      ['metrics', point('"asInt":9223372036854775807'), points({ asInt: '9223372036854775807' })],
      ['metrics', point('"asInt":-9223372036854775808'), points({ asInt: '-9223372036854775808' })],
      [
        'metrics',
        point('"timeUnixNano":1544712660300000001'),
        points({ timeUnixNano: '1544712660300000001' }),
      ],
      [
        'metrics',
        point('"timeUnixNano":"18446744073709551615"'),
        points({ timeUnixNano: '18446744073709551615' }),
      ],
      // The other rules of proto3 JSON.
      ['metrics', point('"asDouble":"NaN"'), points({ asDouble: Number.NaN })],
      ['metrics', point('"asDouble":"Infinity"'), points({ asDouble: Number.POSITIVE_INFINITY })],
      ['metrics', point('"asDouble":"-Infinity"'), points({ asDouble: Number.NEGATIVE_INFINITY })],
      ['metrics', point('"asDouble":"3.14"'), points({ asDouble: 3.14 })],
      [
        'metrics',
        point('"asDouble":1.7976931348623157e+308'),
        points({ asDouble: Number.MAX_VALUE }),
      ],
      ['metrics', point('"flags":1.0'), points({ flags: 1 })],
      ['metrics', point('"flags":"1"'), points({ flags: 1 })],
      ['logs', any('{"bytesValue":"AP8="}'), body({ bytesValue: Buffer.from([0, 255]) })],
      ['logs', any('{"bytesValue":"AP8"}'), body({ bytesValue: Buffer.from([0, 255]) })],
      ['logs', any('{"bytesValue":"_-8="}'), body({ bytesValue: Buffer.from([255, 239]) })],
      ['logs', any('{"boolValue":false}'), body({ boolValue: false })],
      ['logs', any('{"stringValue":""}'), body({ stringValue: '' })],
      ['logs', any('{"stringValue":"\\ud83d\\ude00\\n"}'), body({ stringValue: '\u{1f600}\n' })],
      [
        'logs',
        any('{"arrayValue":{"values":[{"intValue":"1"},{}]}}'),
        body({ arrayValue: { values: [{ intValue: '1' }, {}] } }),
      ],
      [
        'logs',
        any('{"kvlistValue":{"values":[{"key":"a"}]}}'),
        body({ kvlistValue: { values: [{ key: 'a' }] } }),
      ],
      ['logs', log('"timeUnixNano":null,"body":null,"attributes":null'), logs({})],
      // Only lowerCamelCase keys count.
      ['metrics', point('"start_time_unix_nano":"5","asInt":"1"'), points({ asInt: '1' })],
      ['traces', span('"trace_id":"00","kind":1'), spans({ kind: 1 })],
    ];
    for (const [signal, text, message] of table) {
      expect([text, readJson(signal, text)]).toEqual([text, oracle(signal, message)]);
      expect([text, (await json(rig, signal, text)).status]).toEqual([text, 200]);
    }
  });

  conformance(24, 'http', 'says 400 to bad JSON and applies nothing of it', async () => {
    const rig = await start();
    const span = (content: string) =>
      `{"resourceSpans":[{"scopeSpans":[{"spans":[{"name":"good"},{${content}}]}]}]}`;
    const point = (content: string) =>
      `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"gauge":{"dataPoints":[{${content}}]}}]}]}]}`;
    const table: [SignalKind, string][] = [
      ['traces', span('"kind":"SPAN_KIND_SERVER"')],
      ['traces', span('"kind":true')],
      ['traces', span('"kind":1.5')],
      ['traces', span('"status":{"code":"STATUS_CODE_ERROR"}')],
      ['traces', span('"traceId":"xyz"')],
      ['traces', span('"traceId":"5b8"')],
      ['traces', span('"traceId":7')],
      ['traces', span('"name":5')],
      ['traces', span('"attributes":{}')],
      ['traces', span('"links":[7]')],
      ['metrics', point('"asInt":"3.f14"')],
      ['metrics', point('"asInt":9223372036854775808')],
      ['metrics', point('"asInt":1.5')],
      ['metrics', point('"asInt":true')],
      ['metrics', point('"timeUnixNano":-1')],
      ['metrics', point('"timeUnixNano":"-1"')],
      ['metrics', point('"timeUnixNano":"18446744073709551616"')],
      ['metrics', point('"asDouble":"3.f14"')],
      ['metrics', point('"asDouble":true')],
      ['metrics', point('"asDouble":NaN')],
      ['metrics', point('"flags":4294967296')],
      ['metrics', point('"flags":-1')],
      ['metrics', point('"asInt":1,')],
      ['metrics', `${point('"asInt":1')}}`],
      ['metrics', `[${point('"asInt":1')}]`],
      ['logs', '{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"bytesValue":"*"}}]}]}]}'],
      ['logs', '{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":"text"}]}]}]}'],
      ['logs', '{"resourceLogs":7}'],
      ['logs', 'null'],
      ['logs', '"{}"'],
      ['logs', ''],
      ['logs', '\ufeff{'],
    ];
    for (const [signal, text] of table) {
      const answer = await json(rig, signal, text);
      expect([text, answer.status]).toEqual([text, 400]);
      expect(statusOf(answer)).toMatchObject({
        code: 3,
        details: [{ '@type': 'type.googleapis.com/google.rpc.BadRequest' }],
      });
    }
    expect(rig.sink.batches).toHaveLength(0);
    expect(rig.counters().refused.invalid).toBe(table.length);
  });

  conformance(26, 'both', 'rejects a time of 0, and one that cannot be', async () => {
    const rig = await start();
    const now = Date.now();
    const point = (timeUnixNano: string) => ({ timeUnixNano, asInt: '1' });
    const metrics = encode(
      REQUEST_TYPES.metrics,
      metricsRequest([
        gauge('container.memory.rss', [
          point('0'),
          point('1'),
          point('18446744073709551615'),
          point(nano(now + 365 * 86_400_000)),
          point(nano(now)),
        ]),
        // Whatever the name.
        gauge('nobody.knows', [point('0')]),
      ]),
    );
    for (const { partialSuccess } of await byBoth(rig, 'metrics', metrics)) {
      const { rejected, errorMessage } = partialSuccess as Message;
      expect(rejected).toBe('5');
      for (const reason of [
        '2 rejected: the time must not be 0',
        '2 rejected: the time must not be in the future',
        '1 rejected: the time is older',
      ]) {
        expect(errorMessage).toContain(reason);
      }
    }
    const traces = encode(
      REQUEST_TYPES.traces,
      tracesRequest([serverSpan(now), serverSpan(now, { endTimeUnixNano: '0' })]),
    );
    for (const { partialSuccess } of await byBoth(rig, 'traces', traces)) {
      expect(partialSuccess).toMatchObject({ rejected: '1' });
    }
    expect(rig.normaliser.counters.rejected).toMatchObject({ timeZero: 6, future: 4, ancient: 2 });
  });

  conformance(26, 'both', 'span flags 0xFFFFFD01 say what 0x101 says', async () => {
    const rig = await start();
    const read: unknown[] = [];
    rig.sink.offer = async (batch) => {
      const { spans, rejected } = batch;
      const requests = rig.sink.requestsIn(batch);
      const flags = spans?.flags[0] ?? Number.NaN;
      read.push({
        isSampled: (flags & 0x01) !== 0,
        isParentKnown: (flags & 0x100) !== 0,
        isParentRemote: (flags & 0x200) !== 0,
        usable: spans?.isUsable[0],
        requests: requests.map(({ count }) => count),
        rejected,
      });
      return { kind: 'accepted' };
    };
    for (const flags of [0x101, 0xff_ff_fd_01]) {
      const span = () => serverSpan(Date.now(), { flags, parentSpanId: Buffer.alloc(8, 9) });
      const body = () => encode(REQUEST_TYPES.traces, tracesRequest([span()]));
      await callByGrpcJs(rig.grpcPort, body(), { path: GRPC_PATHS.traces });
      await send(rig.httpPort, { path: '/v1/traces', body: body() });
      await json(rig, 'traces', jsonOf(tracesRequest([span()])).toString());
    }
    const meaning = { isSampled: true, isParentKnown: true, isParentRemote: false };
    expect(read).toEqual(new Array(6).fill({ ...meaning, usable: 1, requests: [1], rejected: 0 }));
  });

  conformance(
    26,
    'both',
    'NO_RECORDED_VALUE closes a series: what follows is a new base',
    async () => {
      for (const transport of ['grpc', 'http'] as const) {
        const rig = await start();
        const startMs = Date.now() - 10_000;
        const count = async (requests: number, timeMs: number, flags: number) => {
          const message = metricsRequest([
            histogram('http.server.request.duration', requests, {
              startMs,
              timeMs: startMs + timeMs,
              point: { flags },
            }),
          ]);
          const body = encode(REQUEST_TYPES.metrics, message);
          if (transport === 'grpc') await callByGrpcJs(rig.grpcPort, body);
          else await send(rig.httpPort, { body });
          return rig.sink.batches.at(-1)!.requests.map((each) => each.count);
        };
        expect(await count(10, 1_000, 0)).toEqual([10]);
        // Bits 1 to 31 mean nothing.
        expect(await count(15, 2_000, 0xff_ff_ff_fe)).toEqual([5]);
        expect(await count(0, 3_000, 0xff_ff_ff_ff)).toEqual([]);
        expect(await count(40, 4_000, 0)).toEqual([]);
        expect(await count(42, 5_000, 0)).toEqual([2]);
        expect(rig.normaliser.counters).toMatchObject({ noRecordedValue: 1, baselines: 1 });
      }
    },
  );

  conformance(
    27,
    'both',
    'counts a span once by its ids, a point by series and time, a log record by all it says',
    async () => {
      const rig = await start();
      const now = Date.now();
      const spans = encode(REQUEST_TYPES.traces, tracesRequest([serverSpan(now), serverSpan(now)]));
      const points = encode(
        REQUEST_TYPES.metrics,
        metricsRequest(
          [
            gauge('container.memory.rss', [{ timeUnixNano: nano(now), asInt: '7' }]),
            histogram('http.server.request.duration', 3, { startMs: now - 1_000, timeMs: now }),
          ],
          { 'k8s.pod.uid': 'another', 'k8s.container.name': 'web' },
        ),
      );
      const logs = encode(REQUEST_TYPES.logs, logsRequest([{ timeUnixNano: nano(now) }]));
      for (const [signal, body] of [
        ['traces', spans],
        ['metrics', points],
        ['logs', logs],
      ] as const) {
        // At least once means that a duplicate succeeds.
        expect(await byBoth(rig, signal, body)).toEqual([{}, {}]);
      }
      const kept = rig.sink.batches.map(({ gauges, requests }) => [
        gauges.length,
        requests.reduce((sum, { count }) => sum + count, 0),
      ]);
      expect(kept).toEqual([
        [0, 2],
        [0, 0],
        [1, 3],
        [0, 0],
        [0, 0],
        [0, 0],
      ]);
      // Those of points and log records: a span is found to be a repetition behind the sink.
      expect(rig.normaliser.counters.duplicates).toBe(3);
      expect(rig.sink.requestsIn.duplicates()).toBe(2);
      // The connection broke before the answer: the same again, on a new one.
      const session = await connect(rig);
      const again = call(session, GRPC_PATHS.traces, frame(spans));
      session.destroy();
      await again.catch(() => undefined);
      await byBoth(rig, 'traces', spans);
      const total = rig.sink.batches.flatMap(({ requests }) => requests.map(({ count }) => count));
      expect(total).toEqual([2, 3]);
    },
  );
});
