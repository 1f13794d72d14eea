// SPDX-License-Identifier: Apache-2.0
/** A Prometheus that is protected, slow, partial, empty, overloaded or away: played by a server of this test. */
import { once } from 'node:events';
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { problemOf } from '../../../src/base/domain/telemetry/polled.ts';
import { ApiFailure, HttpApi, type JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { MAX_ROWS, PART } from '../../../src/ingestion/prometheus/promql.ts';
import { queryAt } from '../../../src/ingestion/prometheus/query-api.ts';
import { createPki } from '../../rig/control-plane/pki.ts';
import { PolledWorld } from './polled-world.ts';

const START_MS = 1_699_999_200_000;
const success = (result: readonly object[] = [], more = {}) => ({
  status: 'success',
  data: { resultType: 'vector', result },
  ...more,
});
const row = (metric: object, value: number) => ({ metric, value: [0, `${value}`] });

const listening = async (server: Server): Promise<number> => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
};

const client = (url: string, { access = '', headers = {}, timeoutMs = 60_000 } = {}): HttpApi => {
  const api = new HttpApi({ url, access, headers }, timeoutMs);
  onTestFinished(() => api.close());
  return api;
};

const served = async (answer: (response: ServerResponse, request: IncomingMessage) => unknown) =>
  `http://127.0.0.1:${await listening(createServer((request, response) => answer(response, request)))}`;

const folder = async (): Promise<string> => {
  const made = await mkdtemp(join(tmpdir(), 'prometheus-access-'));
  onTestFinished(() => rm(made, { recursive: true }));
  return made;
};

describe('a query', () => {
  it('carries the tenant and the present token, below the path of the URL', async () => {
    const seen: unknown[] = [];
    const url = await served(async (response, request) => {
      const { authorization, 'x-scope-orgid': tenant } = request.headers;
      const form = new URLSearchParams(await text(request));
      seen.push([request.url, tenant, authorization, form.get('partial_response')]);
      response.end(JSON.stringify(success()));
    });
    const access = await folder();
    const api = client(`${url}/mimir/`, { access, headers: { 'X-Scope-OrgID': 'a' } });
    for (const [file, content] of [
      ['username', 'me'],
      ['token', 'one\n'],
      ['token', 'two'],
    ] as const) {
      await writeFile(join(access, file), content);
      await queryAt(api, 'up', 0);
    }
    const expected = ['Basic bWU6', 'Bearer one', 'Bearer two'];
    expect(seen).toEqual(expected.map((each) => ['/mimir/api/v1/query', 'a', each, 'false']));
  });

  it('checks the certificate of the server, and presents its own', async () => {
    const access = await folder();
    const pki = await createPki(join(access, 'pki'));
    const own = await pki.issue({ name: 'both', commonName: 'both', addresses: ['127.0.0.1'] });
    const [cert, key, ca] = await Promise.all(
      [own.certFile, own.keyFile, pki.cluster.certFile].map((file) => readFile(file)),
    );
    const server = createTlsServer({ cert, key, ca, requestCert: true }, (_, response) =>
      response.end(JSON.stringify(success())),
    );
    const api = client(`https://127.0.0.1:${await listening(server)}`, { access });
    await copyFile(own.certFile, join(access, 'tls.crt'));
    await copyFile(own.keyFile, join(access, 'tls.key'));
    await expect(queryAt(api, 'up', 0)).rejects.toBeInstanceOf(ApiFailure);
    await copyFile(pki.cluster.certFile, join(access, 'ca.crt'));
    expect(await queryAt(api, 'up', 0)).toEqual([]);
  });

  const json = (body: object) => (response: ServerResponse) => response.end(JSON.stringify(body));
  const refusal = (status: number, said: string) => (response: ServerResponse) =>
    response.writeHead(status).end(said);
  it.each([
    ['a warning', json(success([row({}, 1)], { warnings: ['no StoreAPIs matched'] })), false],
    ['a partial result', json(success([row({}, 1)], { isPartial: true })), false],
    ['an error in a 200', json({ status: 'error', error: 'no' }), false],
    ['a login page', (response: ServerResponse) => response.end('<html>'), false],
    ['a refusal', (response: ServerResponse) => response.writeHead(401).end(), false],
    ['a broken connection', (response: ServerResponse) => response.destroy(), false],
    [
      'a store that fails',
      refusal(422, 'receive series from Addr: context deadline exceeded'),
      false,
    ],
    [
      'too many samples',
      refusal(422, 'query processing would load too many samples into memory'),
      true,
    ],
    ['a limit of Mimir', refusal(422, 'the query exceeded the maximum number of series'), true],
    [
      'an error that quotes a namespace named like a limit',
      refusal(422, JSON.stringify({ error: 'query="up{namespace=\\"max-series\\"}": no storage' })),
      false,
    ],
    ['that of VictoriaMetrics', refusal(422, 'the number of matching timeseries exceeds 9'), true],
    ['too long a query', refusal(400, 'too long query; got 17000 bytes'), true],
    ['too many bytes', (response: ServerResponse) => response.end(' '.repeat(9 * 2 ** 20)), true],
    ['too many series', json(success(Array(MAX_ROWS + 1).fill(row({}, 1)))), true],
  ])('fails on %s', async (_, answer, isTooLarge) => {
    const failure = await queryAt(client(await served(answer)), 'up', 0).catch((error) => error);
    expect(failure).toMatchObject({ name: 'ApiFailure', isTooLarge });
  });

  it('ends when the response never does', async () => {
    const api = client(await served((response) => response.write('{')), { timeoutMs: 50 });
    await expect(queryAt(api, 'up', 0)).rejects.toMatchObject({ mayBeTooLarge: true });
  });

  it('leaves out the parameters that a server refuses, from then on', async () => {
    let requests = 0;
    const url = await served(async (response, request) => {
      requests += 1;
      const form = new URLSearchParams(await text(request));
      const unknown = [...form.keys()].find((key) => !['query', 'time', 'timeout'].includes(key));
      if (unknown === undefined) json(success())(response);
      else refusal(400, `Invalid JSON payload received. Unknown name "${unknown}"`)(response);
    });
    const api = client(url);
    expect([await queryAt(api, 'up', 0), await queryAt(api, 'up', 0), requests]).toEqual([
      [],
      [],
      3,
    ]);
  });

  it('follows no redirect', async () => {
    const paths: unknown[] = [];
    const url = await served((response, request) => {
      paths.push(request.url);
      response.writeHead(307, { location: '/elsewhere' }).end();
    });
    await expect(queryAt(client(url), 'up', 0)).rejects.toBeInstanceOf(ApiFailure);
    expect(paths).toEqual(['/api/v1/query']);
  });
});

/** Micrometer in the pod `web-0` of each namespace, with ten requests a second. `fault` answers in its place. */
const micrometer = (fault: (query: string) => unknown): JsonApi => ({
  json: async (_, { query = '', time = '' } = {}) => {
    const answer = await fault(query);
    if (answer !== undefined) return answer;
    if (query.includes('"micrometer"')) return success([row({ [PART]: 'micrometer' }, 1)]);
    const scraped = 30 * Math.floor(Number(time) / 30);
    return success(
      ['quiet', 'loud']
        .filter((namespace) => query.includes(namespace))
        .flatMap((namespace) => [
          row({ namespace, pod: 'web-0', status: '200', [PART]: 'count' }, 10 * scraped),
          row({ namespace, pod: 'web-0', [PART]: 'time' }, scraped),
        ]),
    );
  },
});

describe('the poller', () => {
  const away = () => Promise.reject(new ApiFailure('away'));
  it.each([
    ['away', away, 'away'],
    ['empty', () => success(), null],
    ['partial', () => success([], { warnings: ['a store is down'] }), expect.any(String)],
  ])(
    'makes triggers unknown while Prometheus is %s, and sees no surge after',
    async (_, fault, problem) => {
      let isFaulty = false;
      const api = micrometer(() => (isFaulty ? fault() : undefined));
      const world = new PolledWorld(api, START_MS).deploy('quiet/web');
      world.watch(['ErrorRate', 'quiet/web'], ['RequestRate', 'quiet/web']);
      const states = () =>
        ['ErrorRate', 'RequestRate'].map((id) => world.newest(id, 'quiet/web')?.classification);
      await world.run(300);
      expect(states()).toEqual(['healthy', 'healthy']);
      isFaulty = true;
      await world.run(180);
      expect([...states(), problemOf(world.poller.status())]).toEqual([
        'unknown',
        'unknown',
        problem,
      ]);
      isFaulty = false;
      await world.run(300);
      expect([...states(), problemOf(world.poller.status())]).toEqual(['healthy', 'healthy', null]);
      expect(world.evidence.filter(({ firing }) => firing)).toEqual([]);
    },
  );

  it('sees no change of load in pods that are scraped one after the other', async () => {
    const phases = [0, 25, 40, 45, 50, 55];
    const json: JsonApi['json'] = async (_, { query = '', time = '' } = {}) => {
      if (query.includes('"micrometer"')) return success([row({ [PART]: 'micrometer' }, 1)]);
      return success(
        phases.flatMap((phase, at) => {
          const scraped = 60 * Math.floor((Number(time) - phase) / 60) + phase;
          const labels = { namespace: 'quiet', pod: `web-${at}`, status: '200' };
          return [
            row({ ...labels, [PART]: 'count' }, 50 * scraped),
            row({ ...labels, [PART]: 'time' }, scraped),
          ];
        }),
      );
    };
    const world = new PolledWorld({ json }, START_MS + 30_000).deploy(
      'quiet/web',
      phases.map(() => 'v1'),
    );
    await world.watch(['RequestRate', 'quiet/web', { factor: 2 }]).run(420);
    const known = world.evidence.filter(({ classification }) => classification !== 'unknown');
    expect(new Set(known.map(({ classification }) => classification))).toEqual(
      new Set(['healthy']),
    );
    expect(known[0]?.measures['usualLowPerSecond']).toBeGreaterThan(220);
  });

  it('leaves out a namespace with too many series, and only that one', async () => {
    let refused = 0;
    const api = micrometer((query) => {
      if (!query.includes('loud')) return undefined;
      refused += 1;
      throw new ApiFailure('too many', true);
    });
    const world = await new PolledWorld(api, START_MS)
      .deploy('quiet/web')
      .deploy('loud/web')
      .run(200);
    expect([world.served('quiet/web')?.requests, world.served('loud/web')]).toEqual([1_200, null]);
    expect(world.poller.status().sources).toMatchObject([{ oversized: ['loud'], problem: null }]);
    world.engine.expire(world.nowMs);
    expect(world.engine.query({ kind: 'coverage', nowMs: world.nowMs }).exceededShares).toEqual([
      { namespace: 'loud', table: 'prometheus' },
    ]);
    // With the other namespace, alone, and without buckets.
    expect(refused).toBe(3);
  });

  it('reports a store that refuses every namespace as too large', async () => {
    const api = micrometer((query) => {
      if (query.includes('loud')) throw new ApiFailure('too many', true);
    });
    const world = await new PolledWorld(api, START_MS).deploy('loud/web').run(40);
    expect(problemOf(world.poller.status())).not.toBeNull();
  });

  it('reads every source when Prometheus cannot say which it has', async () => {
    const api = micrometer((query) => {
      if (query.includes('"micrometer"')) throw new ApiFailure('no response');
      return query.includes('http_server_requests_seconds') ? undefined : success();
    });
    const world = await new PolledWorld(api, START_MS).deploy('quiet/web').run(200);
    expect(world.served('quiet/web')?.requests).toBe(1_200);
    expect(world.poller.status()).toMatchObject({ problem: null, sources: [{ id: 'micrometer' }] });
  });

  it('sends no second query for a source that has not answered', async () => {
    const [hanging, asked] = [Promise.withResolvers(), Promise.withResolvers<void>()];
    let queries = 0;
    const api = micrometer((query) => {
      if (!query.includes('quiet')) return undefined;
      queries += 1;
      asked.resolve();
      return hanging.promise;
    });
    const { poller } = new PolledWorld(api, START_MS);
    const first = poller.poll(['quiet'], START_MS);
    await asked.promise;
    await poller.poll(['quiet'], START_MS + 15_000);
    hanging.resolve(success());
    await first;
    expect(queries).toBe(1);
  });
});
