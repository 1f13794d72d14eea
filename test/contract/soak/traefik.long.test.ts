// SPDX-License-Identifier: Apache-2.0
/** The soak's spans and series are those of the real Traefik. Its routes come from a file, so their names are not compared. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, get, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished, vi } from 'vitest';
import { decode, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { DEADLINE } from '../../patience.ts';
import { freePort } from '../../rig/control-plane/ports.ts';
import { condaSource } from '../../rig/toolchain/conda.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { drawEdge } from '../../soak/edge/draw.ts';
import { hostOf } from '../../soak/edge/manifests.ts';
import { familiesOf, PROXY_BOUNDS } from '../../soak/edge/metrics.ts';
import type { Exchange } from '../../soak/edge/proxy.ts';
import { CLIENT_ADDRESS, spansOf } from '../../soak/edge/spans.ts';

const LOOPBACK = '127.0.0.1';
const { services, edge } = drawEdge(1);

const serve = async (listener: RequestListener): Promise<number> => {
  const server = createServer(listener).listen(0, LOOPBACK);
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
};

/** 403: an allow list; 404: no route; 499: the client gives up; 502: a dropped connection; 503: no endpoints. */
const exchangesAt = (port: number): Exchange[] =>
  [200, 403, 404, 499, 500, 502, 503].map((status) => ({
    application: { ...services[1]!, name: `s${status}` },
    status,
    path: `/${status}`,
    ...(status !== 404 && {
      route: { router: `s${status}@file`, service: `s${status}@file`, pods: [], port },
    }),
    ...(![403, 404, 503].includes(status) && { upstream: LOOPBACK }),
    proxy: undefined,
    trace: 0,
    parent: 0,
    startMs: 0,
    ms: 0,
  }));

const routesOf = (exchanges: readonly Exchange[]) => {
  const http: Json = {
    routers: {},
    services: {},
    middlewares: { office: { ipAllowList: { sourceRange: ['203.0.113.0/24'] } } },
  };
  for (const { application, route, status } of exchanges) {
    if (route === undefined) continue;
    const { name } = application;
    http.routers[name] = {
      rule: `Host(\`${hostOf(application)}\`)`,
      service: name,
      entryPoints: ['web'],
      ...(status === 403 && { middlewares: ['office'] }),
    };
    http.services[name] = {
      loadBalancer: {
        passHostHeader: true,
        ...(status !== 503 && { servers: [{ url: `http://${LOOPBACK}:${route.port}` }] }),
      },
    };
  }
  return { http };
};

const startTraefik = async (routes: object, collector: number) => {
  const source = condaSource([['traefik', '3.7.1', 'h1266ff2_0']], 'bin/traefik');
  if ((await source.find()) === undefined) await source.fetch(undefined);
  const cwd = await mkdtemp(join(tmpdir(), 'traefik-'));
  onTestFinished(() => rm(cwd, { recursive: true }));
  await writeFile(join(cwd, 'routes.yaml'), JSON.stringify(routes));
  const [web, own] = [await freePort(), await freePort()];
  const flags = [
    '--global.checkNewVersion=false',
    '--global.sendAnonymousUsage=false',
    `--entryPoints.web.address=${LOOPBACK}:${web}`,
    `--entryPoints.traefik.address=${LOOPBACK}:${own}`,
    '--api.insecure=true',
    '--providers.file.filename=routes.yaml',
    '--metrics.prometheus.addRoutersLabels=true',
    `--tracing.otlp.http.endpoint=http://${LOOPBACK}:${collector}/v1/traces`,
  ];
  const child = spawn((await source.find())!, flags, {
    cwd,
    env: { USER: 'traefik' },
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const read = async (path: string) => (await fetch(`http://${LOOPBACK}:${own}${path}`)).text();
  await vi.waitFor(
    async () => expect(await read('/api/http/routers')).toContain('@file'),
    DEADLINE,
  );
  return { web, read };
};

const spanOf = ({ name, kind, status, attributes }: Json) => ({
  name,
  kind,
  isError: status?.code === 2,
  message: status?.message?.replaceAll(LOOPBACK, CLIENT_ADDRESS),
  attributes: Object.fromEntries(
    attributes.map(({ key, value }: Json) => [key, value.stringValue ?? Number(value.intValue)]),
  ),
});

const FROM_THIS_TEST = {
  'client.address': LOOPBACK,
  'client.port': expect.any(Number),
  'network.peer.address': LOOPBACK,
  'network.peer.port': expect.any(Number),
};

it('models the spans and series of each kind of response', async () => {
  const spans: ReturnType<typeof spanOf>[] = [];
  const collector = await serve(async (request, response) => {
    const { resourceSpans }: Json = decode(REQUEST_TYPES.traces, gunzipSync(await buffer(request)));
    const all: typeof spans = resourceSpans[0].scopeSpans[0].spans.map(spanOf);
    spans.push(...all.filter(({ attributes }) => attributes['entry_point'] !== 'traefik'));
    response.end();
  });
  const impatient = new AbortController();
  const exchanges = exchangesAt(
    await serve(({ url = '' }, response) => {
      if (url === '/499') impatient.abort();
      else if (url === '/502') response.destroy();
      else response.writeHead(Number(url.slice(1))).end();
    }),
  );
  const { web, read } = await startTraefik(routesOf(exchanges), collector);
  for (const { application, path, status } of exchanges) {
    const headers = { host: hostOf(application), 'user-agent': 'Mozilla/5.0' };
    const options = {
      host: LOOPBACK,
      port: web,
      path,
      headers,
      ...(status === 499 && { signal: impatient.signal }),
    };
    await new Promise((resolve) => get(options, resolve).on('error', resolve));
  }

  await vi.waitFor(
    () => expect(spans.filter(({ kind }) => kind === 2)).toHaveLength(exchanges.length),
    DEADLINE,
  );
  for (const exchange of exchanges) {
    const [entry, ...calls] = spansOf(exchange);
    expect(
      spans.filter(({ attributes }) => attributes['http.response.status_code'] === exchange.status),
    ).toEqual([...calls, { ...entry, attributes: { ...entry!.attributes, ...FROM_THIS_TEST } }]);
  }

  const text = await read('/metrics');
  const modelled = exchanges
    .flatMap((each) =>
      familiesOf(each, { ...edge!, addRoutersLabels: true, serviceLabel: 'service' }),
    )
    .flatMap(({ prefix, labels }) => {
      const pairs = Object.entries(labels)
        .map(([name, value]) => `${name}="${value}"`)
        .sort();
      return ['requests_total', 'request_duration_seconds_count'].map(
        (name) => `${prefix}_${name}{${pairs}} 1`,
      );
    });
  const real = text.match(
    /^traefik_\w+_(requests_total|seconds_count)\{(?!.*entrypoint="traefik").*/gm,
  );
  expect(real?.sort()).toEqual(modelled.sort());
  expect([...new Set(text.match(/(?<=,le=")[\d.]+/g))].map(Number)).toEqual(PROXY_BOUNDS);
});
