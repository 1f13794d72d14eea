// SPDX-License-Identifier: Apache-2.0
/** Every way in which a request ends without an acknowledgement, read by decoders that are not ours. */
import { connect } from 'node:net';
import { gzipSync } from 'node:zlib';
import { describe, expect } from 'vitest';
import type { ReceiverAnswer } from '../../../src/ingestion/otlp/server/port-messages.ts';
import { conformance } from '../../fixtures/otlp/conformance.ts';
import {
  begin,
  call,
  detailsOf,
  finish,
  frame,
  GRPC_PATHS,
} from '../../fixtures/otlp/grpc-client.ts';
import { callByGrpcJs } from '../../fixtures/otlp/grpc-js-client.ts';
import {
  type HttpAnswer,
  type HttpCall,
  JSON_TYPE,
  PROTOBUF,
  send,
  statusOf,
} from '../../fixtures/otlp/http-client.ts';
import { encode, type Message, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { jsonOf } from '../../fixtures/otlp/otlp-json.ts';
import type { Rig } from '../../fixtures/otlp/receiver-rig.ts';
import {
  HeldAnalysis,
  type RigOptions,
  receiverSuite,
  SHORT_TIMEOUT_MS,
  until,
} from '../../fixtures/otlp/receiver-suite.ts';
import { sample } from '../../fixtures/otlp/samples.ts';

const { start, connect: connectGrpc, onEnd } = receiverSuite();
const METRICS = GRPC_PATHS.metrics;
const FORMS = [
  { headers: PROTOBUF, of: (message: object) => encode(REQUEST_TYPES.metrics, { ...message }) },
  { headers: JSON_TYPE, of: (message: object) => jsonOf(message) },
] as const;

/** The reasons with a row in one of the tables below, and those that other files are about. */
const ELSEWHERE = {
  grpc: ['unauthenticated', 'reset', 'draining'],
  http: ['unauthenticated', 'reset', 'deadline', 'badFraming'],
};

/** Details of a status, of protobuf or JSON, with their short names. */
const details = (status: Message): Message[] => {
  const list = (status['details'] ?? []) as Message[];
  if (list.some((each) => 'typeUrl' in each)) return detailsOf(status);
  return list.map(({ '@type': type, ...rest }) => ({
    type: String(type).replace('type.googleapis.com/google.rpc.', ''),
    ...rest,
  }));
};

interface HttpCase {
  readonly reason: string;
  readonly status: number;
  readonly code: number;
  readonly rig?: RigOptions;
  /** Before the call, which waits for it. */
  readonly prepare?: (rig: Rig, body: Buffer) => unknown;
  readonly call?: (body: Buffer) => HttpCall;
}

const busy = (rig: Rig): void => {
  rig.sink.answer = { kind: 'busy', retryAfterMs: 1_000 };
};
const answering = (answer: ReceiverAnswer): RigOptions => ({ forward: async () => answer });
const occupied = () => {
  const analysis = new HeldAnalysis();
  onEnd(() => analysis.release());
  return {
    rig: { forward: analysis.forward, limits: { requests: 1 } },
    prepare: (rig: Rig, body: Buffer) => {
      void send(rig.httpPort, { body }).catch(() => undefined);
      return until(() => analysis.jobs.length === 1);
    },
  };
};

const httpCases = (): readonly HttpCase[] => [
  { reason: 'badPath', status: 404, code: 12, call: (body) => ({ path: '/v1/profiles', body }) },
  { reason: 'badMethod', status: 405, code: 12, call: (body) => ({ method: 'PUT', body }) },
  {
    reason: 'badEncoding',
    status: 415,
    code: 12,
    call: (body) => ({ body, headers: { 'content-encoding': 'snappy' } }),
  },
  { reason: 'tooLarge', status: 413, code: 8, rig: { limits: { bodyBytes: 100 } } },
  {
    reason: 'tooLarge',
    status: 413,
    code: 8,
    rig: { limits: { bodyBytes: 100 } },
    call: (body) => ({ body: [body] }),
  },
  {
    reason: 'tooLarge',
    status: 413,
    code: 8,
    rig: { limits: { bodyBytes: 1_000 } },
    call: () => ({ body: gzipSync(Buffer.alloc(9_000)), headers: { 'content-encoding': 'gzip' } }),
  },
  {
    reason: 'tooLarge',
    status: 413,
    code: 8,
    rig: answering({ kind: 'tooLarge', message: 'rows' }),
  },
  { reason: 'invalid', status: 400, code: 3, call: (body) => ({ body: body.subarray(1) }) },
  {
    reason: 'invalid',
    status: 400,
    code: 3,
    call: (body) => ({ body, headers: { 'content-encoding': 'gzip' } }),
  },
  { reason: 'busy', status: 429, code: 14, prepare: busy },
  { reason: 'budget', status: 429, code: 14, ...occupied() },
  {
    reason: 'unavailable',
    status: 503,
    code: 14,
    rig: answering({ kind: 'unavailable', message: 'the analysis was lost' }),
  },
  {
    reason: 'unavailable',
    status: 503,
    code: 14,
    rig: { forward: () => new Promise(() => {}), limits: { answerTimeoutMs: 20 } },
  },
  {
    reason: 'unavailable',
    status: 503,
    code: 14,
    rig: { forward: () => Promise.reject(new Error()) },
  },
  {
    reason: 'slowBody',
    status: 503,
    code: 4,
    rig: { limits: { bodyTimeoutMs: SHORT_TIMEOUT_MS } },
    call: () => ({ withoutEnd: true, headers: { 'content-length': '100' } }),
  },
];

/** What every error must have; a retryable one says when. */
const expectStatus = (
  answer: HttpAnswer,
  expected: { status: number; code: number; type: string },
) => {
  expect(answer.status).toBe(expected.status);
  expect(answer.headers['content-type']).toBe(expected.type);
  expect(answer.headers['content-length']).toBe(String(answer.body.length));
  const status = statusOf(answer);
  expect(status['code']).toBe(expected.code);
  expect(status['message']).toMatch(/[a-z]{2}/);
  const types = details(status).map(({ type }) => type);
  const isRetryable = [429, 503].includes(expected.status) && expected.code === 14;
  expect(types.includes('RetryInfo')).toBe(isRetryable);
  if (isRetryable) expect(answer.headers['retry-after']).toMatch(/^[1-9]\d*$/);
  else expect(answer.headers['retry-after']).toBeUndefined();
  expect(types.includes('BadRequest')).toBe(expected.code === 3);
};

describe('an error of the receiver', () => {
  conformance(
    [18, 20],
    'http',
    'has a Status in the encoding of the request on every path',
    async () => {
      const seen = new Set<string>();
      for (const { headers, of } of FORMS) {
        for (const each of httpCases()) {
          const rig = await start(each.rig);
          const body = of(sample('metrics', Date.now()));
          await each.prepare?.(rig, body);
          const made: HttpCall = each.call?.(body) ?? { body };
          const answer = await send(rig.httpPort, {
            ...made,
            headers: { ...headers, ...made.headers },
          });
          const { status, code, reason } = each;
          expectStatus(answer, { status, code, type: headers['content-type'] });
          expect(rig.counters().refused).toMatchObject({ [reason]: 1 });
          expect(rig.counters().acknowledged.metrics).toBe(0);
          seen.add(reason);
        }
      }
      const rig = await start();
      const noType = await send(rig.httpPort, { headers: { 'content-type': 'text/plain' } });
      expectStatus(noType, { status: 415, code: 3, type: 'application/json' });
      // A request that has begun when the receiver stops.
      const text = await new Promise<string>((resolve) => {
        const socket = connect(rig.httpPort, '127.0.0.1');
        let all = '';
        socket.on('data', (chunk) => {
          all += chunk.toString('latin1');
        });
        socket.on('close', () => resolve(all));
        socket.write('POST /v1/metrics HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n');
        void until(() => rig.counters().httpConnections >= 1)
          // The headers are on their way: they are read before the stop.
          .then(() => send(rig.httpPort, { path: '/' }))
          .then(() => {
            void rig.stop();
            socket.write('Content-Length: 2\r\n\r\n{}');
          });
      });
      expect(text).toMatch(/^HTTP\/1.1 503 /);
      expect(text).toMatch(/\r\nretry-after: 1\r\n/i);
      expect(text).toMatch(/\r\nconnection: close\r\n/i);
      expect(JSON.parse(text.slice(text.indexOf('\r\n\r\n')))).toMatchObject({ code: 14 });
      const all = [...seen, 'badContentType', 'draining', ...ELSEWHERE.http].sort();
      expect(all).toEqual(Object.keys(rig.counters().refused).sort());
    },
  );

  conformance([10, 11, 12], 'grpc', 'has code, text and details on every path', async () => {
    const seen = new Set<string>();
    const body = encode(REQUEST_TYPES.metrics, sample('metrics', Date.now()));
    const byLibrary = async (
      reason: string,
      code: number,
      given: { rig?: RigOptions; prepare?: HttpCase['prepare']; body?: Buffer; path?: string } = {},
    ): Promise<void> => {
      const rig = await start(given.rig);
      await given.prepare?.(rig, body);
      const path = given.path ?? METRICS;
      const answer = await callByGrpcJs(rig.grpcPort, given.body ?? body, { path });
      expect([reason, answer.code]).toEqual([reason, code]);
      expect(answer.message).toMatch(/[a-z]{2}/);
      const types = answer.details.map(({ type }) => type);
      expect(types).toEqual(code === 14 ? ['RetryInfo'] : code === 3 ? ['BadRequest'] : []);
      expect(rig.counters().refused).toMatchObject({ [reason]: 1 });
      seen.add(reason);
    };
    await byLibrary('badPath', 12, { path: '/a.B/C' });
    await byLibrary('invalid', 3, { body: body.subarray(1) });
    await byLibrary('tooLarge', 8, { rig: { limits: { bodyBytes: 100 } } });
    await byLibrary('tooLarge', 8, { rig: answering({ kind: 'tooLarge', message: 'rows' }) });
    await byLibrary('busy', 14, { prepare: busy });
    await byLibrary('budget', 14, occupied());
    await byLibrary('unavailable', 14, { rig: { forward: () => Promise.reject(new Error()) } });
    await byLibrary('unavailable', 14, {
      rig: { forward: () => new Promise(() => {}), limits: { answerTimeoutMs: 20 } },
    });
    // What no library sends.
    const rig = await start({ forward: () => new Promise(() => {}) });
    const session = await connectGrpc(rig);
    const raw = async (reason: string, status: number, bytes: Buffer, headers = {}) => {
      const answer = await call(session, METRICS, bytes, headers);
      expect([reason, answer.status]).toEqual([reason, status]);
      expect(answer.headers).toMatchObject({ ':status': 200, 'content-type': 'application/grpc' });
      expect(answer.message).toMatch(/[a-z]{2}/);
      seen.add(reason);
    };
    await raw('badFraming', 13, frame(body, 2));
    await raw('badEncoding', 12, frame(body, 1), { 'grpc-encoding': 'snappy' });
    await raw('deadline', 4, frame(body), { 'grpc-timeout': '20m' });
    // One of its own: on a slow machine the whole bodies above take longer than that, too.
    const hasty = await start({ limits: { bodyTimeoutMs: SHORT_TIMEOUT_MS } });
    const slow = begin(await connectGrpc(hasty), METRICS);
    slow.write(frame(body).subarray(0, 9));
    expect(await finish(slow)).toMatchObject({ status: 4, isTrailersOnly: true });
    for (const [reason, status, headers] of [
      ['badMethod', 405, { ':method': 'PUT' }],
      ['badContentType', 415, { 'content-type': 'application/json' }],
    ] as const) {
      const answer = await call(session, METRICS, frame(body), headers);
      expect([reason, answer.headers[':status']]).toEqual([reason, status]);
      seen.add(reason);
    }
    const all = [...seen, 'slowBody', ...ELSEWHERE.grpc].sort();
    expect(all).toEqual(Object.keys(rig.counters().refused).sort());
  });

  conformance(
    [12, 20],
    'both',
    'means the same over both transports, whatever the analysis says',
    async () => {
      const table: [ReceiverAnswer, { grpc: number; http: number; retryAfter?: string }][] = [
        [{ kind: 'accepted' }, { grpc: 0, http: 200 }],
        [
          { kind: 'partial', rejected: 1, message: 'one' },
          { grpc: 0, http: 200 },
        ],
        [
          { kind: 'invalid', message: 'bad' },
          { grpc: 3, http: 400 },
        ],
        [
          { kind: 'tooLarge', message: 'large' },
          { grpc: 8, http: 413 },
        ],
        [
          { kind: 'unsupportedEncoding', encoding: 'x' },
          { grpc: 12, http: 415 },
        ],
        [
          { kind: 'busy', retryAfterMs: 13_000 },
          { grpc: 14, http: 429, retryAfter: '13' },
        ],
        [
          { kind: 'busy', retryAfterMs: 0 },
          { grpc: 14, http: 429, retryAfter: '0' },
        ],
        [
          { kind: 'unavailable', message: 'lost' },
          { grpc: 14, http: 503, retryAfter: '1' },
        ],
      ];
      for (const [answer, expected] of table) {
        const rig = await start(answering(answer));
        const { code } = await callByGrpcJs(rig.grpcPort, Buffer.alloc(0));
        const http = await send(rig.httpPort, { body: Buffer.alloc(0) });
        const { 'retry-after': retryAfter } = http.headers;
        expect({
          grpc: code,
          http: http.status,
          ...(retryAfter !== undefined && { retryAfter }),
        }).toEqual(expected);
      }
    },
  );
});
