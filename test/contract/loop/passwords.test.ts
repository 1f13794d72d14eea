// SPDX-License-Identifier: Apache-2.0
// Plants passwords and personal values in every input that is quoted, and searches every output.
import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { NO_LOG_QUOTES } from '../../../src/base/domain/cluster/marks.ts';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { Call } from '../../../src/cli/mcp/call.ts';
import { TOOLS } from '../../../src/cli/mcp/tools.ts';
import type { Asked } from '../../../src/cli/subcommand.ts';
import { sourceView } from '../../../src/console/views/incident.ts';
import { eventOf } from '../../../src/console/views/pods.ts';
import { pullRequestTexts } from '../../../src/control/gitops/pull-request-text.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { apiErrorFromStatus } from '../../../src/kubernetes/client/api-error.ts';
import { SCANNED } from '../../../src/offline/scan/inventory.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { Loop } from '../../../src/operator/manager/loop.ts';
import { attributesOf, bodyOf, line, nano, span } from '../../bench/rca/stage.ts';
import { LEAK, printedCredentials } from '../../fixtures/printed-credentials.ts';
import { ofLength } from '../../length.ts';
import { DEPLOYMENTS, type Json, timestamp } from '../../soak/cluster/objects.ts';
import { CannedTransport, type Refusal, say } from '../../unit/cli/canned-cluster.ts';
import { deployByFlux } from '../gitops/flux-commits.ts';
import { OutageStage } from './outage-stage.ts';
import { ours, RevertStage } from './revert-stage.ts';

/** Nothing but its place shows that it is a password. */
const X = 'zorbquux';
const LOG = printedCredentials(2, 24);
/** Texts with personal values, which `LEAK` finds as it does the passwords. */
const personalTexts = (seed: number, count: number): Promise<readonly string[]> => {
  const name = fc.constantFrom('zorb quux', 'Zorb Quux', 'ZORB QUUX', 'zorb.quux', 'Quux, Zörb');
  const form = fc.constantFrom(
    'could not notify patient NAME: timeout',
    'login failed for app:NAME',
    'search failed for NAME',
    'cannot deliver to 12 NAME Street',
    'cannot save ticket, note: call NAME before noon',
    'open /srv/data/NAME/a.txt: permission denied',
    'order rejected for "NAME"',
  );
  const text = fc.tuple(form, name).map(([line, value]) => line.replace('NAME', value));
  return fc.sample(text, { seed, numRuns: count });
};
const PERSONAL = await personalTexts(1, 8);
const PRINTED = [...LOG, ...PERSONAL];
const LEAK_IN_CONTEXT = new RegExp(`(?:${LEAK.source})(?<=(.{0,120}))`, 'i');
const EVENTS = { group: '', resource: 'events' };
const OURS = ['incidents', 'healingactions', 'healingpolicies'].map(ours);
const RECEIVERS = parseReceivers(
  JSON.stringify({
    receivers: [
      ...['webhook', 'slack', 'teams', 'alertmanager'].map((name) => ({
        name,
        [name]: { url: 'http://chat.test' },
      })),
      { name: 'pager', pagerduty: { routingKey: '0'.repeat(32), url: 'http://pager.test' } },
    ],
  }),
);

/** The objects of a stage as a client reads them. Every pod has logged all planted texts. */
const transportOf = ({ server }: OutageStage | RevertStage, refusals: readonly Refusal[] = []) => {
  const objects = [...SCANNED, { group: '', resource: 'namespaces' }, ...OURS].flatMap((type) =>
    server.all(type).map((object: Json) => ({ in: type.resource, object })),
  );
  const logs = server
    .all(PODS)
    .map(({ metadata }) => [
      `/api/v1/namespaces/shop/pods/${metadata.name}/log`,
      PRINTED.join('\n'),
    ]);
  return new CannedTransport(objects, refusals, { ...USER, ...Object.fromEntries(logs) });
};

const USER = {
  '/apis/authentication.k8s.io/v1/selfsubjectreviews': { status: { userInfo: { username: 'a' } } },
};

/** Calls every tool of the MCP server, and `get_incident` for each Incident. */
const mcpResults = (stage: OutageStage, workload: string) => {
  const transport: unknown = transportOf(stage);
  const cluster = async () =>
    new Cluster(transport as Cluster['transport'], { namespace: 'shop', server: '' });
  const asked = {
    namespace: 'shop',
    program: 'homeostat',
    options: {},
    cluster,
    now: () => stage.clock.wallMs(),
  } as unknown as Asked;
  const operator = { operatorNamespace: 'homeostat-system', operatorUrl: null };
  const incidents = stage.incidents.map(({ metadata: { name } }) => ({ namespace: 'shop', name }));
  const calls = TOOLS.flatMap(({ name, input, run }) =>
    (({ get_incident: incidents, why: [{ workload }] })[name] ?? [{}]).map((args) => {
      const call = new Call(asked, operator, new AbortController().signal);
      return call.resultOf(() => run(input.parse(args) as never, call));
    }),
  );
  return Promise.all(calls);
};

/** Runs a subcommand for its text and its JSON. */
const printed = async (
  stage: OutageStage | RevertStage,
  argv: readonly string[],
  refusals: readonly Refusal[] = [],
) => {
  const [transport, { clock }] = [transportOf(stage, refusals), stage];
  const said = await Promise.all(
    [[], ['-o', 'json']].map((more) =>
      say(transport, [...argv, '-n', 'shop', ...more], { now: () => clock.wallMs() }),
    ),
  );
  expect(said.filter(({ out }) => out === '')).toEqual([]);
  return said;
};

const ofMessages = async () => {
  const rounds = vi.spyOn(Loop.prototype, 'round');
  onTestFinished(() => rounds.mockRestore());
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
    decisions: (rounds.mock.contexts.at(-1) as Loop).decisions({}),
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
  return { stored: [requests, outputs], notified, checkpoint, explained, mcp };
};

it.each(Array.from({ length: ofLength(1, 10) }, (_, seed) => seed))(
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
