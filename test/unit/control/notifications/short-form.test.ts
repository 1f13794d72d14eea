// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { TOOLS } from '../../../../src/cli/mcp/tools.ts';
import { type AnyIncident, PARSERS } from '../../../../src/console/views/objects.ts';
import { withError } from '../../../../src/control/healing/diagnose/assessment/evidence.ts';
import { factsOf } from '../../../../src/control/incidents/text/facts.ts';
import { logLineOf } from '../../../../src/control/incidents/text/log-line.ts';
import { withText } from '../../../../src/control/incidents/text/stored.ts';
import { notificationOf } from '../../../../src/control/notifications/content.ts';
import { formats } from '../../../../src/control/notifications/formats/index.ts';
import { pendingRequests } from '../../../../src/control/notifications/pending-requests.ts';
import { BAD_DAY, badDayReader, badDayView } from '../../../fixtures/console/bad-day.ts';
import { SETTINGS } from '../../../fixtures/console/fixed-reader.ts';
import { typedRow } from '../../../fixtures/console/with-fields.ts';
import { releasedObjects } from '../../../fixtures/released/read-released.ts';

const ofKind = (name: string) => BAD_DAY.filter(({ kind }) => kind === name).map(Object);
const INCIDENTS = ofKind('Incident').flatMap(PARSERS.incidents);
const ACTIONS = ofKind('HealingAction').flatMap(PARSERS.actions);
const { nowMs } = badDayReader();
const incidentIn = (name: string) => INCIDENTS.find(({ metadata }) => metadata.namespace === name)!;
const DEPLOY = incidentIn('pending');

const noticeOf = (incident: AnyIncident, actions = ACTIONS) => {
  const none = () => [];
  const state = { incidents: none, groups: none, holds: none, actions: () => actions };
  const message = {
    news: 'Found',
    problem: { waiting: pendingRequests(Object(state))(incident) },
    episode: { incidents: [incident], decided: [], sinceMs: nowMs },
    audience: { severityAt: () => 'error' },
  };
  const route = { covers: (name: string) => name !== 'other', coversWorkload: () => true };
  return notificationOf(Object(message), { cluster: '', consoleUrl: '', route, actions, nowMs });
};

const withStatus = (status: object): AnyIncident =>
  Object({ ...DEPLOY, status: { ...DEPLOY.status, ...status } });

it('has the same title, cause and error in a notification, the console and MCP', async () => {
  const source = async () => ({
    reader: badDayReader(),
    settings: { ...SETTINGS, hidesValues: true },
  });
  const tool = TOOLS.find(({ name }) => name === 'get_incident')!;
  for (const incident of INCIDENTS) {
    const { headline: title, summary: cause, error } = noticeOf(incident);
    const id = { namespace: incident.metadata.namespace, name: incident.metadata.name };
    const same = { title, cause, ...(error && { error }) };
    expect((await badDayView('incident', id)).incident.value).toMatchObject(same);
    expect(await tool.run(id as never, Object({ source }))).toMatchObject(same);
    expect(withText(factsOf(incident, ACTIONS), nowMs).title).toBe(title);
  }
});

it.each(Object.entries(formats))(
  '%s has the versions, the effect and the warnings',
  (name, format) => {
    const notice = noticeOf(withStatus({ crashLog: { line: 'a logged line' } }));
    const alerts = [{ kind: 'Asked', endedAtMs: null, severity: 'error' }] as const;
    const { body } = format.post({ ...notice, alerts }, { url: '' }, '', nowMs);
    const text = JSON.stringify(name === 'webhook' ? Object(body).text : body);
    for (const part of ['from 1.1.0 to 1.2.0', 'HTTP 500', 'web (image)', 'helm rollback shop'])
      expect(text).toContain(part);
    expect(new Set(text.match(/\d+ %/g)).size).toBe(1);
    expect(JSON.stringify(body)).not.toContain('a logged line');
  },
);

it('names no change to a receiver that does not cover the cause', () => {
  expect(JSON.stringify(noticeOf(withStatus({ foldedInto: 'other/db' }), []))).not.toMatch(
    /1\.2\.0|HTTP 500/,
  );
});

it.each([
  ['flux', /back to .* web:1.1.0/],
  ['ledger', /restart of Deployment cart: .* clearly better/],
  ['trial', /memory limit .*from 1024Mi to \d+/],
])('says once what the request in %s does', (namespace, effect) => {
  const asking = ACTIONS.map((each) => Object({ ...each, status: { phase: 'AwaitingApproval' } }));
  const { questions, response } = noticeOf(incidentIn(namespace), asking);
  expect(questions[0]?.effect).toMatch(effect);
  expect(`${response} ${questions[0]?.warnings}`).not.toMatch(/this raises|only if/);
});

const { deploy, diagnosis } = DEPLOY.status!;
const changed = (fields: readonly string[], more = {}) => ({
  type: 'Template',
  kind: 'Deployment',
  name: 'web',
  suspect: true,
  manager: 'helm',
  time: deploy?.time,
  fields,
  ...more,
});
const image = (from: string, to: string) => `containers[app].image from ${from} to ${to}`;

it.each([
  [
    'Scaling',
    [changed(['spec.replicas from 1 to 0'], { name: 'db' })],
    /db was scaled from 1 to 0/,
  ],
  ['Code', [changed([], { kind: 'Service', operation: 'Deleted' })], /Service web was deleted/],
  ['Silent', [], /^Not known\. [^%]*$/],
  ['Code', [], /^Not known\. [^%]*$/],
  [
    'Rollout',
    [changed(['metadata.annotations.kubectl.kubernetes.io/restartedAt'], { suspect: false })],
    /^Not known.*restart/,
  ],
  [
    'Rollout',
    [changed(['metadata.annotations.rollme added'], { suspect: false })],
    /^Not known.*restart/,
  ],
  [
    'Rollout',
    [changed(['metadata.annotations.checksum/secret'], { suspect: false })],
    /^(?!.*restart)/,
  ],
  [
    'Rollout',
    [changed([image('web:1.0', 'web:1.1'), 'containers[app].env.URL'])],
    /1.1, .*env.URL/,
  ],
  ['Rollout', [changed([image('web:1@sha256:a', 'web:1@sha256:b')])], /another digest/],
  ['Rollout', [changed(['metadata.labels.helm.sh/chart', 'containers[app].args'])], /\(args\)/],
])('words a cause of the kind %s after %j', (kind, changes, cause) => {
  const evidence = [typedRow('web: 98 % of requests fail; up to 2 % would be normal')];
  const { summary, error } = noticeOf(
    withStatus({
      changes,
      diagnosis: { ...diagnosis, evidence, cause: { ...diagnosis?.cause, kind } },
    }),
  );
  expect([summary, error]).toEqual([expect.stringMatching(cause), undefined]);
});

it.each([
  ['helm', /^helm rollback/],
  ['kubectl-edit', /^kubectl patch/],
])('undoes a route that %s has changed with %s', (manager, command) => {
  const changes = [changed([], { kind: 'Ingress', manager, undoCommand: 'kubectl patch ingress' })];
  const status = {
    changes,
    reason: 'Detected',
    diagnosis: { ...diagnosis, nextStep: { text: 'check it' } },
  };
  expect(noticeOf(withStatus(status), []).commands).toEqual([expect.stringMatching(command)]);
});

it.each([
  ['Code', 'the alert Stuck is firing', /^The alert Stuck/],
  ['Crash', 'container app of web-1 terminated (OOMKilled, restarts: 2)', /memory limit of 1Gi/],
])('words a cause of the kind %s without a change', (kind, text, expected) => {
  const reachedLimits = [{ type: 'Memory', name: 'web', container: 'app', current: '1Gi' }];
  const own = { evidence: [typedRow(`web: ${text}`)], cause: { ...diagnosis?.cause, kind } };
  const status = { changes: [], reachedLimits, diagnosis: { ...diagnosis, ...own } };
  expect(noticeOf(withStatus(status)).summary).toMatch(expected);
});

it('keeps the forecast of a volume, although a change is a suspect', () => {
  const measures = { fullInMs: '600000', usedShare: '0.97' };
  const evidence = [
    { key: 'data', summary: '', measures, observedAt: new Date(nowMs).toISOString() },
  ];
  const own = { ...diagnosis, cause: { ...diagnosis?.cause, kind: 'Volume' } };
  expect(noticeOf(withStatus({ evidence, diagnosis: own }))).toMatchObject({
    summary: expect.stringMatching(/^Volume data .* 97 %/),
    impact: expect.stringContaining('10 minutes'),
  });
});

it("names the tags of an image that Flux's HelmRelease has changed in the same chart", () => {
  const changes = [changed([image('r.example/ci:lts-1630', 'r.example/ci:lts-1631')])];
  const own = { ...deploy, origin: { ...deploy?.origin, kind: 'HelmRelease' } };
  expect(noticeOf(withStatus({ changes, deploy: own })).summary).toMatch(
    /HelmRelease .*ci:lts-1630 to ci:lts-1631/,
  );
});

it("has the error in the webhook's summary, and the warnings in its response", () => {
  const body = Object(formats.webhook.post(noticeOf(DEPLOY), { url: '' }, '', nowMs).body);
  expect(body.summary).toContain(body.error);
  expect(body.questions[0].warnings).not.toEqual([]);
  for (const warning of body.questions[0].warnings) expect(body.response).toContain(warning);
});

it("shows a runbook's output to readers of the Incident, and to no receiver", () => {
  const stored = releasedObjects('e83616e').filter(
    ({ metadata }) => metadata.namespace === 'orders',
  );
  const of = (name: string) => stored.filter(({ kind }) => kind === name).map(Object);
  const actions = of('HealingAction').flatMap(PARSERS.actions);
  const incidents = of('Incident').flatMap(PARSERS.incidents);
  for (const each of incidents)
    expect(JSON.stringify(noticeOf(each, actions))).not.toContain('(email)');
  expect(incidents.map(({ status }) => logLineOf(status)).join()).toContain('(email)');
});

it.each([
  ['helm', true],
  ['helm-controller', false],
])('after a deploy by %s, an edit comes with the flag for Helm 4: %s', (manager, warns) => {
  const nextStep = { text: 'scale it back', command: 'kubectl scale deployment/web --replicas=2' };
  const status = {
    deploy: undefined,
    changes: [changed([], { manager })],
    reason: 'Detected',
    diagnosis: { ...diagnosis, nextStep },
  };
  expect(noticeOf(withStatus(status), []).todo.includes('--force-conflicts')).toBe(warns);
});

it('words a notification from the fields, whatever the sentences say', () => {
  const linesOf = (incident: AnyIncident) => {
    const { headline, summary, error, impact, todo, commands } = noticeOf(incident);
    return { headline, summary, error, impact, todo, commands };
  };
  for (const incident of INCIDENTS) {
    const reworded = structuredClone(incident);
    const own = reworded.status?.diagnosis;
    if (own === undefined) continue;
    for (const row of [...own.evidence, ...(own.impact ? [own.impact] : [])])
      row.text = 'other words';
    own.advice = 'other words';
    expect(linesOf(reworded)).toEqual(linesOf(incident));
  }
});

it('shows the sentences of an earlier release uncut', () => {
  const [stored] = releasedObjects('ec66517')
    .filter(({ metadata }) => metadata.name === DEPLOY.metadata.name)
    .map(Object)
    .flatMap(PARSERS.incidents);
  const [{ error, impact }, own] = [noticeOf(stored!), stored?.status?.diagnosis];
  expect([error, impact]).toEqual([
    own?.evidence[0]?.text,
    expect.stringContaining(own!.impact!.text),
  ]);
});

it('names the class of an error, and no change that is only a suspect', () => {
  const cause = { name: 'db', kind: 'Database', percent: 70, errorClass: 'LoginRefused' };
  const evidence = [typedRow('db: its client web logs a refused login')];
  expect(noticeOf(withStatus({ diagnosis: { ...diagnosis, cause, evidence } }))).toMatchObject({
    headline: expect.stringContaining('db: login refused'),
    summary: `Possibly ${evidence[0]?.text}.`,
  });
});

it("names the deploy before the error in its workload's own log, also for a Secret", () => {
  const cause = { name: 'web', kind: 'Code', percent: 70, errorClass: 'BadSetting' };
  const secret = { kind: 'Secret', name: 'login', operation: 'Updated' };
  const { summary } = noticeOf(
    withStatus({
      diagnosis: { ...diagnosis, cause, check: 'OwnError', doubt: 'only logs show it' },
      deploy: {
        ...deploy,
        origin: { kind: 'Helm', namespace: 'shop', name: 'shop' },
        objects: [secret],
      },
      changes: [
        {
          ...secret,
          type: 'Secret',
          fields: [],
          time: deploy!.time,
          workload: 'web',
          suspect: true,
        },
      ],
    }),
  );
  expect(summary).toMatch(/^Possibly the Helm upgrade of shop: Secret login .* an invalid setting/);
});

it('adds an error that shows only after the cause was proven, once', () => {
  const held = { ...diagnosis!, evidence: diagnosis!.evidence.slice(1) };
  const error = typedRow('web: GET / fails with "TypeError" 70 % of the time');
  const current = { ...held, evidence: [error] };
  const next = withError(held, current);
  expect(noticeOf(withStatus({ diagnosis: next })).error).toBe(error.brief);
  expect(withError(next, structuredClone(current))).toBe(next);
  expect(withError(held, { ...current, cause: { ...held.cause!, name: 'db' } })).toBe(held);
});
