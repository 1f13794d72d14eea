// SPDX-License-Identifier: Apache-2.0
// `notify --test`, from the command line through the operator's listener to receivers on this machine.
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import type { Clock } from '../../../../src/base/domain/runtime/clock.ts';
import { readConfig } from '../../../../src/operator/config.ts';
import { createNotifications } from '../../../../src/operator/notifications.ts';
import type { Probes } from '../../../../src/operator/serve/http.ts';
import { startListeners } from '../../../../src/operator/serve/listeners.ts';
import { NoticeReceiver } from '../../../rig/notice-receiver.ts';
import { silentLog } from '../../../rig/silent-log.ts';
import { CannedTransport, say } from '../../cli/canned-cluster.ts';

const KEY = 'secret'.padEnd(32, '0');
let receiver: NoticeReceiver;
let nowMs = 0;
const logged: unknown[] = [];
const clock = {
  monoMs: () => nowMs,
  wallMs: () => Date.now(),
  sleep: async () => undefined,
} as Clock;

const everyFormat = () => ({
  receivers: ['webhook', 'slack', 'alertmanager', 'teams', 'pagerduty'].map((name) => ({
    name,
    namespaces: ['bank'],
    [name]: {
      url: `${receiver.url}/${name}/secret`,
      ...(name === 'pagerduty' && { routingKey: KEY }),
    },
  })),
});

beforeEach(async () => {
  receiver = await NoticeReceiver.start();
  receiver.write(everyFormat());
});
afterEach(() => receiver.close());

const start = async (...flags: readonly string[]) => {
  const own = [
    '--http-address=127.0.0.1:0',
    `--notices=${receiver.path}`,
    '--console-url=https://console.test/',
  ];
  const config = readConfig([...own, ...flags], {});
  const keep = (...line: readonly unknown[]) => void logged.push(line);
  const { test } = await createNotifications(config, clock, {
    ...silentLog,
    info: keep,
    error: keep,
  });
  const listeners = await startListeners(config, { testNotifications: test } as Probes);
  onTestFinished(async () => void (await listeners.close()));
  return listeners;
};

const notify = async (port: number, ...args: readonly string[]) => {
  const argv = [
    'notify',
    '--test',
    '-o',
    'json',
    '--operator',
    `http://127.0.0.1:${port}`,
    ...args,
  ];
  const { code, out } = await say(new CannedTransport([]), argv);
  expect(out + JSON.stringify(logged)).not.toContain('secret');
  const { receivers, problems } = JSON.parse(out);
  return { code, results: receivers.map(({ result }: { result: string }) => result), problems };
};
const paged = () =>
  receiver.received.map(({ body }) => body).filter((body) => body.routing_key === KEY);

it('sends each receiver one sample a minute, with a link, and resolves that of PagerDuty', async () => {
  const { port } = await start();
  expect(await notify(port)).toEqual({ code: 0, results: Array(5).fill('Accepted'), problems: [] });
  const dedup_key = paged()[0].dedup_key;
  expect(paged()).toMatchObject(
    ['trigger', 'resolve'].map((event_action) => ({ event_action, dedup_key })),
  );
  const linked = receiver.received.filter(({ body }) =>
    JSON.stringify(body).includes('https://console.test/#/'),
  );
  expect(linked).toHaveLength(5);
  expect(await notify(port)).toMatchObject({ code: 1, results: Array(5).fill('Skipped') });
  nowMs += 60_000;
  expect(await notify(port, '--receiver', 'teams')).toMatchObject({
    code: 0,
    results: ['Accepted'],
  });
  expect(receiver.received).toHaveLength(7);
});

it('reports a refusal, and an alert that stays open, with the reason but without secrets', async () => {
  receiver.answer = (response, { path, body }) => {
    const isRefused = path.includes('teams') || body.event_action === 'resolve';
    response
      .writeHead(isRefused ? 400 : 200)
      .end(
        path.includes('slack')
          ? '{"ok":false,"error":"secret"}'
          : `no_service\u001b ${path} ${body.routing_key}`,
      );
  };
  expect(await notify((await start()).port)).toMatchObject({
    code: 1,
    results: ['Accepted', 'Failed', 'Accepted', 'Failed', 'Failed'],
  });
  expect(JSON.stringify(logged)).toContain('HTTP 400: no_service ');
});

it('fails if the file is invalid, if it lacks the receiver, and if there is none', async () => {
  const failure = { code: 1, problems: [expect.any(String)] };
  const { port } = await start();
  expect(await notify(port, '--receiver', 'other')).toMatchObject({ ...failure, results: [] });
  receiver.write({ receivers: [{ ...everyFormat().receivers[0], kinds: ['secret'] }] });
  expect(await notify(port)).toMatchObject({ ...failure, results: Array(5).fill('Accepted') });
  expect(await notify((await start('--notices=')).port)).toMatchObject(failure);
});

it('sends nothing without a port-forward, for a GET, for a web page or without --test', async () => {
  // The second address stands in for the pod's: a port-forward never connects to it.
  const open = await start('--http-address=127.0.0.2:0');
  const restricted = await start('--query-address=127.0.0.1:0');
  const statusOf = async (address: string, init: RequestInit = {}) =>
    (await fetch(`http://${address}/notifications/test`, { method: 'POST', ...init })).status;
  const forwarded = `127.0.0.1:${restricted.queryPort}`;
  expect([
    await statusOf(`127.0.0.2:${open.port}`),
    await statusOf(`127.0.0.1:${restricted.port}`),
    await statusOf(forwarded, { method: 'GET' }),
    await statusOf(forwarded, { headers: { origin: 'https://site.test' } }),
    (await say(new CannedTransport([]), ['notify', '--operator', `http://${forwarded}`])).code,
  ]).toEqual([403, 403, 405, 403, 2]);
  expect(receiver.received).toEqual([]);
});
