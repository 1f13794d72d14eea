// SPDX-License-Identifier: Apache-2.0
// Plants passwords and personal values in every input that is quoted, and searches every output.
import { expect, it, onTestFinished } from 'vitest';
import { NO_LOG_QUOTES } from '../../../src/base/domain/cluster/marks.ts';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { sourceView } from '../../../src/console/views/incident.ts';
import { eventOf } from '../../../src/console/views/pods.ts';
import { pullRequestTexts } from '../../../src/control/gitops/pull-request-text.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { readAlerts } from '../../../src/ingestion/prometheus/alerts.ts';
import { apiErrorFromStatus } from '../../../src/kubernetes/client/api-error.ts';
import { readLogEnd, readLogPart } from '../../../src/kubernetes/client/container-log.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { attributesOf, bodyOf, line, nano, span } from '../../bench/rca/stage.ts';
import { LEAK, printedCredentials } from '../../fixtures/printed-credentials.ts';
import { ofLength } from '../../length.ts';
import { DEPLOYMENTS, type Json, timestamp } from '../../soak/cluster/objects.ts';
import { deployByFlux } from '../gitops/flux-commits.ts';
import { OutageStage } from './outage-stage.ts';
import {
  EVENTS,
  LOG,
  mcpResults,
  PERSONAL,
  personalTexts,
  printed,
  queryResults,
  spyOnLoop,
} from './planted-texts.ts';
import { ours, RevertStage } from './revert-stage.ts';

/** Nothing but its place shows that it is a password. */
const X = 'zorbquux';
const LEAK_IN_CONTEXT = new RegExp(`(?:${LEAK.source})(?<=(.{0,120}))`, 'i');
const receiversWith = (options: object) =>
  parseReceivers(
    JSON.stringify({
      receivers: [
        ...['webhook', 'slack', 'teams', 'alertmanager'].map((name) => ({
          name,
          [name]: { url: 'http://chat.test' },
        })),
        { name: 'pager', pagerduty: { routingKey: '0'.repeat(32), url: 'http://pager.test' } },
      ].map((receiver) => ({ ...receiver, ...options })),
    }),
  );
const RECEIVERS = receiversWith({});

const ofMessages = async () => {
  const loop = spyOnLoop();
  const stage = new OutageStage();
  onTestFinished(() => stage.stop());
  stage.receivers = RECEIVERS;
  const { server, clock } = stage;
  const broken = (name: string, state = {}) =>
    stage.workload(name, 1).pod(`${name}-1`, { ageS: 900, ...state });
  broken('exec').event(
    'exec-1',
    'Unhealthy',
    `Readiness probe failed: command "check ${X}" timed out`,
  );
  broken('http').event(
    'http-1',
    'Unhealthy',
    `Readiness probe failed: Get "http://10.0.0.1/up?k=${X}": EOF`,
  );
  broken('start', {
    waiting: ['RunContainerError', `exec: "/app ${X}": stat /app ${X}: no such file or directory`],
  });
  broken('mount', { waiting: ['ContainerCreating'] }).event(
    'mount-1',
    'FailedMount',
    `mount -o user=a,pass=${X} failed: access denied`,
  );
  for (const [index, text] of [...LOG.slice(0, 6), ...PERSONAL.slice(0, 3)].entries()) {
    broken(`probe${index}`).event(
      `probe${index}-1`,
      'Unhealthy',
      `Readiness probe failed: ${text}`,
    );
    broken(`crash${index}`, { waiting: ['CrashLoopBackOff'], lastTermination: 'Error' });
    server.update(PODS, { namespace: 'shop', name: `crash${index}-1` }, ({ status }: Json) => {
      status.containerStatuses[0].lastState.terminated.message = index < 6 ? LOG[6 + index] : text;
    });
  }
  const message = `admission webhook "a" denied the request: {"name":"A","value":"${X}"}`;
  const refusal = {
    type: 'ReplicaFailure',
    status: 'True',
    reason: 'FailedCreate',
    message,
    lastTransitionTime: timestamp(clock.wallMs()),
  };
  await stage.workload('refused', 1, { status: { conditions: [refusal] } }).run(180);
  const quoting = stage.incidents.filter(({ status }) =>
    /REDACTED|\*/.test(status?.outage?.message ?? ''),
  );
  expect(quoting.length).toBeGreaterThanOrEqual(11);
  const pods = server.all(PODS).map(({ metadata }): Json => ({ ...metadata, claims: [] }));
  return {
    requests: [stage.requests, stage.outputs],
    notifications: stage.notified,
    decisions: loop().decisions({}),
    scan: await printed(stage, ['scan']),
    why: await printed(stage, ['why', 'deployment/exec']),
    explain: await printed(stage, ['explain', `incident/${quoting[0]?.metadata.name}`]),
    mcp: await mcpResults(stage, 'probe6'),
    // The console shows Events as they are to those who may list them.
    console: server
      .all(EVENTS)
      .filter((event: Json) => !PERSONAL.some((text) => event.message.endsWith(text)))
      .map((each: Json) => eventOf(each, Object({}), pods)),
    refusal: apiErrorFromStatus({ message }, 400).message,
  };
};

const release =
  (tag: string) =>
  ({ metadata, spec }: Json) => {
    metadata.annotations = {
      ...Object.fromEntries(
        LOG.slice(0, 6).map((text, index) => [`note${index}`, `${tag} ${text}`]),
      ),
      'ad.datadoghq.com/app.checks': JSON.stringify({ instances: [{ password: X + tag }] }),
      'agent.test/api-key': X + tag,
    };
    Object.assign(spec.containers[0], {
      image: `web:${tag}`,
      command: ['sh', '-c', `run ${X}${tag}`],
      args: [...tag].map(() => X),
      env: [
        { name: 'DSN', value: X + tag },
        { name: tag, value: X },
      ],
      livenessProbe: { exec: { command: ['check', X + tag] } },
      readinessProbe: {
        periodSeconds: 1,
        httpGet: {
          port: 80,
          path: `/?token=${X}${tag}`,
          httpHeaders: [{ name: 'X-Api-Key', value: X + tag }],
        },
      },
    });
  };

/** The operator is replaced before the approval, and again as it writes the template. */
const ofRollback = async () => {
  const actions = [{ name: 'back', rollback: { git: 'Override' } }];
  const stage = await RevertStage.healthy({ policy: { mode: 'Approve', actions } });
  onTestFinished(() => stage.kill());
  const eventsAndLog: unknown[] = [];
  stage.surroundings = { onOutput: (...output) => eventsAndLog.push(output) };
  const templateNow = () => stage.get(DEPLOYMENTS).spec.template;
  const commit = deployByFlux(stage);
  await stage.run(40);
  stage.edit({ LOG: X });
  commit(release('good'));
  await stage.run(240);
  const good = structuredClone(templateNow());
  stage.crashes = () => templateNow().spec.containers[0].image === 'web:bad';
  commit(release('bad'));
  await (await stage.asked()).run(10);
  const { source } = stage.incident;
  const fix = ['fix', `incident/${stage.records[0].spec.incidentRef.name}`];
  const scan = await printed(stage, ['scan']);
  stage.kill();
  stage.afterWrite = ({ resource, patchType }) => {
    if (resource === 'deployments' && patchType === 'json') stage.kill();
  };
  await stage.decide();
  expect([templateNow(), stage.action.phase]).toEqual([good, 'Succeeded']);
  const isOfWorkload = ({ resource }: Json) => resource === 'deployments';
  expect(
    stage.writes.filter((each) => isOfWorkload(each) && each.patchType === 'json'),
  ).toHaveLength(1);
  return {
    records: [
      stage.writes.filter((each) => !isOfWorkload(each)),
      stage.messages,
      eventsAndLog,
      scan,
      pullRequestTexts(stage.server.all(ours('incidents'))[0] as Json, source),
    ],
    source: sourceView(source),
    fix: await printed(stage, fix, [{ path: /replicasets/, code: 403, message: 'no' }]),
  };
};

it('no output has a password or a personal value', async () => {
  const outputs = { ...(await ofMessages()), ...(await ofRollback()) };
  for (const [name, output] of Object.entries(outputs)) {
    const text = JSON.stringify(output);
    expect.soft(text.match(LEAK_IN_CONTEXT)?.[1], name).toBeUndefined();
    expect.soft(text.includes('REDACTED'), `${name} quotes an input`).toBe(true);
  }
});

/** A request with a call to a database, which has one of the texts in every field that can be quoted. */
const request = (service: string, endMs: number, texts: readonly string[], isFailed: boolean) => {
  const [log = '', error = '', exception = '', name = '', attribute = ''] = texts;
  const sender = { service, pod: `${service}-1` };
  const traceId = `${service.slice(3)}${endMs}`.padStart(32, '0');
  const [spanId, child] = ['1'.repeat(16), '2'.repeat(16)];
  const both = { traceId, isFailed, error, name, startMs: endMs - 9, endMs };
  const call = span(sender, {
    ...both,
    spanId: child,
    parentSpanId: spanId,
    kind: SPAN_KIND.client,
    isFailed: isFailed && /[13]$/.test(service),
    attributes: {
      'db.system': 'oracle',
      'db.name': attribute,
      'server.address': `app:${X}@db:1521`,
      'db.statement': `ALTER USER app IDENTIFIED BY ${X}`,
    },
  });
  const event = {
    name: 'exception',
    timeUnixNano: nano(endMs),
    attributes: attributesOf({ 'exception.message': exception }),
  };
  return [
    { ...call, json: { ...call.json, events: isFailed ? [event] : [] } },
    span(sender, {
      ...both,
      spanId,
      parentSpanId: '',
      kind: SPAN_KIND.server,
      attributes: { 'http.route': attribute },
    }),
    line(sender, endMs, isFailed ? 'ERROR' : 'INFO', isFailed ? log : 'ok', { traceId, spanId }),
  ];
};

const QUOTING = parseReceivers(
  JSON.stringify({
    receivers: [{ name: 'chat', webhook: { url: 'http://chat.test' }, quoteLogs: true }],
  }),
);

/** Fails all requests of one workload for each list of texts, and returns what the operator has put out. */
const ofTelemetry = async (
  texts: readonly (readonly string[])[],
  prepare = (_: OutageStage) => {},
) => {
  const loop = spyOnLoop();
  const stage = new OutageStage([
    { name: 'errors', errorRate: {} },
    { name: 'logs', newLogPattern: {} },
  ]);
  onTestFinished(() => stage.stop());
  stage.receivers = RECEIVERS;
  prepare(stage);
  for (const index of texts.keys()) stage.workload(`web${index}`, 1).pod(`web${index}-1`);
  const traffic = (isFailed: boolean) => () => {
    const times = Array.from({ length: 10 }, (_, at) => stage.clock.wallMs() - 500 * at);
    const items = texts.flatMap((own, index) =>
      times.flatMap((ms) => request(`web${index}`, ms, own, isFailed)),
    );
    return [...Map.groupBy(items, ({ signal }) => signal)].map(([signal, own]) => ({
      signal,
      body: bodyOf(signal, own, 'shop'),
      contentType: 'json' as const,
    }));
  };
  await stage.run(150, traffic(false));
  await stage.run(150, traffic(true));
  const { requests, notified, outputs, checkpoint, incidents } = stage;
  const explained = await Promise.all(
    incidents.map(({ metadata }) => printed(stage, ['explain', `incident/${metadata.name}`])),
  );
  const mcp = await mcpResults(stage, 'web0');
  const queries = await queryResults(stage, loop());
  return { stored: [requests, outputs], notified, checkpoint, explained, mcp, queries };
};

const SEEDS = Array.from({ length: ofLength(1, 10) }, (_, seed) => seed);

it.each(SEEDS)(
  'no output has a password or a personal value from telemetry, seed %i',
  async (seed) => {
    const personal = await personalTexts(seed, 6);
    const outputs = await ofTelemetry([
      [
        `cannot connect with config {User:app Pass:${X} Host:db}`,
        `login failed, pass: ${X}`,
        '',
        'GET',
      ],
      ...[1, 2, 3].map((index) => printedCredentials(10 * seed + index, 5)),
      ...['GET /users/zorb.quux', 'send invoice to Zorb Quux'].map((name, index) => [
        ...personal.slice(3 * index, 3 * index + 3),
        name,
        '/customers/zorb',
      ]),
    ]);
    for (const [name, output] of Object.entries(outputs)) {
      const text = JSON.stringify(output);
      expect.soft(text.match(LEAK_IN_CONTEXT)?.[1], name).toBeUndefined();
      expect
        .soft(text, `${name} quotes an input`)
        .toMatch(/login failed pass \*|cannot connect with config/);
    }
  },
);

const forbidQuotes = ({ server }: OutageStage): void =>
  void server.update(
    { group: '', resource: 'namespaces' },
    { name: 'shop' },
    ({ metadata }: Json) => {
      metadata.annotations = { [NO_LOG_QUOTES]: 'true' };
    },
  );

it.each([
  ['by default', RECEIVERS, false, ['ledger', 'voucher'], ['voucher']],
  ['with quoteLogs', QUOTING, false, ['ledger', 'voucher'], ['ledger', 'voucher']],
  ['with no-log-quotes', QUOTING, true, [], []],
])(
  'quotes an OTLP log and a span %s',
  async (_, receivers, isMarked, inObjects, inNotifications) => {
    const texts = ['cannot lock the ledger', 'voucher is missing', '', 'GET'];
    const { stored, notified } = await ofTelemetry([texts], (stage) => {
      stage.receivers = receivers;
      if (isMarked) forbidQuotes(stage);
    });
    const quotedIn = (output: unknown) =>
      ['ledger', 'voucher'].filter((word) => JSON.stringify(output).includes(word));
    expect(notified).not.toEqual([]);
    expect([quotedIn(stored), quotedIn(notified)]).toEqual([inObjects, inNotifications]);
  },
);

/** Each source begins its texts with a phrase that a quote keeps, which shows where the source has arrived. */
const PHRASES = {
  alert: 'cannot lock the ledger',
  log: 'cannot lock the wallet',
  hookStatus: 'cannot lock the voucher',
  hookEvent: 'cannot lock the table',
  driver: 'cannot lock the disk',
  denial: 'cannot lock the policy',
  application: 'cannot lock the cache',
  scaler: 'cannot lock the queue',
} as const;
type Source = keyof typeof PHRASES;

const sourcesIn = (output: unknown): readonly string[] => {
  const text = JSON.stringify(output);
  return Object.entries(PHRASES).flatMap(([source, phrase]) =>
    text.includes(phrase) ? source : [],
  );
};

/** Breaks one workload in each way in which a pod's status, an Event or a log repeats a text. */
const plant = (stage: OutageStage, index: number, textOf: (source: Source) => string): void => {
  const [hook, mount, denied] = [`hook${index}`, `mount${index}`, `denied${index}`];
  const hookFailure = (source: Source) =>
    `Exec lifecycle hook ([/init]) for Container "app" in Pod "${hook}-1_shop(1)" failed - error: command '/init' exited with 1: ${textOf(source)}`;
  stage
    .workload(hook, 1)
    .pod(`${hook}-1`, { ageS: 900, waiting: ['PostStartHookError', hookFailure('hookStatus')] })
    .event(`${hook}-1`, 'FailedPostStartHook', hookFailure('hookEvent'))
    .workload(mount, 1)
    .pod(`${mount}-1`, { ageS: 900, waiting: ['ContainerCreating'] })
    .event(`${mount}-1`, 'FailedToSync', textOf('application'))
    .event(
      `${mount}-1`,
      'FailedMount',
      `MountVolume.SetUp failed for volume "walnut" : rpc error: code = Internal desc = ${textOf('driver')}`,
    )
    .workload(`log${index}`, 1)
    .pod(`log${index}-1`, { ageS: 900, waiting: ['CrashLoopBackOff'], lastTermination: 'Error' })
    .workload(`alert${index}`, 1)
    .pod(`alert${index}-1`);
  const now = timestamp(stage.clock.wallMs());
  const message = `admission webhook "hazel.test" denied the request: ${textOf('denial')}`;
  const refusal = { type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message };
  stage.workload(denied, 1, { status: { conditions: [{ ...refusal, lastTransitionTime: now }] } });
  stage.server.put(EVENTS, {
    metadata: { namespace: 'shop', name: `scaler${index}` },
    involvedObject: { kind: 'ScaledObject', namespace: 'shop', name: hook },
    reason: 'KEDAScalerFailed',
    message: textOf('scaler'),
    firstTimestamp: now,
  } as Json);
};

/** Plants each text in alerts, Events, statuses and the logs that the operator reads, and returns its outputs. */
const ofCluster = async (texts: readonly string[], isMarked = false) => {
  const loop = spyOnLoop();
  const stage = new OutageStage([
    { name: 'outage', unavailable: {} },
    { name: 'stuck', alert: { names: ['Stuck'] } },
  ]);
  onTestFinished(() => stage.stop());
  const { clock } = stage;
  const textOf = (source: Source, index: number) => `${PHRASES[source]}: ${texts[index]}`;
  const crashTime = new Date(clock.wallMs()).toISOString();
  const kubelet = {
    request: async ({ path, query }: Json) => {
      const index = /\/log(\d+)-1\//.exec(path)?.[1];
      const time = query.timestamps ? `${crashTime} ` : '';
      return index === undefined ? '' : `${time}FATAL ${textOf('log', Number(index))}\n`;
    },
  };
  stage.receivers = receiversWith({ quoteLogs: true });
  stage.surroundings = {
    readLog: (from) => readLogEnd(kubelet, from),
    readPodLog: (from) => readLogPart(kubelet, from),
  };
  if (isMarked) forbidQuotes(stage);
  stage.restart();
  for (const index of texts.keys()) plant(stage, index, (source) => textOf(source, index));
  const alerts = texts.map((text, index) => ({
    labels: { alertname: 'Stuck', namespace: 'shop', deployment: `alert${index}` },
    annotations: { summary: textOf('alert', index), description: text },
    startsAt: timestamp(clock.wallMs()),
    status: { state: 'active' },
  }));
  const byNamespace = await readAlerts({ json: async () => alerts } as Json, ['shop'], {});
  await stage.run(180, () => {
    const reading = { byNamespace, intervalMs: 5_000, mayLackAlerts: false };
    stage.engine.query({ kind: 'alerts', reading, nowMs: clock.wallMs() });
    return [];
  });
  const { requests, outputs, notified, checkpoint, incidents } = stage;
  expect(incidents).toHaveLength(5 * texts.length);
  return {
    stored: [requests, outputs],
    checkpoint,
    investigations: incidents.map(({ status }) => status?.investigation),
    notified,
    scan: await printed(stage, ['scan']),
    why: await printed(stage, ['why', 'deployment/hook0']),
    mcp: await mcpResults(stage, 'hook0'),
    queries: await queryResults(stage, loop()),
  };
};

it.each(SEEDS)(
  'no output has a password or a personal value from an alert, an Event or a log, seed %i',
  async (seed) => {
    const texts = [...printedCredentials(100 + seed, 2), ...(await personalTexts(100 + seed, 2))];
    const outputs = await ofCluster(texts);
    for (const [name, output] of Object.entries(outputs))
      expect.soft(JSON.stringify(output).match(LEAK_IN_CONTEXT)?.[1], name).toBeUndefined();
    const inIncidents = ['alert', 'log', 'hookStatus', 'driver', 'denial'];
    const inScans = ['hookStatus', 'hookEvent', 'driver', 'denial', 'application'];
    const arrived = Object.entries(outputs).map(([name, output]) => [name, sourcesIn(output)]);
    expect(Object.fromEntries(arrived)).toMatchObject({
      stored: inIncidents,
      checkpoint: ['alert'],
      investigations: ['log'],
      notified: inIncidents,
      scan: inScans,
      mcp: expect.arrayContaining(['alert', ...inScans]),
      queries: expect.arrayContaining(['alert', 'hookStatus', 'driver', 'denial', 'scaler']),
    });
  },
);

it("keeps only Kubernetes' own part of a message with no-log-quotes", async () => {
  const { stored, notified, scan } = await ofCluster(['timeout'], true);
  for (const output of [stored, notified, scan]) {
    expect(sourcesIn(output)).toEqual([]);
    for (const name of ['walnut', 'hazel.test']) expect(JSON.stringify(output)).toContain(name);
  }
});
