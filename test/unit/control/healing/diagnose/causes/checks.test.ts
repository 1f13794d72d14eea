// SPDX-License-Identifier: Apache-2.0
// The leads of `web`, which calls `db` through `pooler`.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { CAUSE_CHECKS, RESTART_CHECKS } from '../../../../../../src/base/domain/diagnosis/cause.ts';
import type { Clue, ErrorClue } from '../../../../../../src/base/domain/diagnosis/clue.ts';
import {
  disturbanceOf,
  isSure,
  type Suspect,
} from '../../../../../../src/base/domain/diagnosis/disturbance.ts';
import { classifyError } from '../../../../../../src/base/domain/telemetry/logs/error-classes.ts';
import { outlastsDeploy } from '../../../../../../src/control/healing/diagnose/causes/after-deploy.ts';
import {
  awaitsCpu,
  checkBackends,
  checkLeads,
} from '../../../../../../src/control/healing/diagnose/causes/checks.ts';
import { leadsToFollow } from '../../../../../../src/control/healing/diagnose/causes/open-reason.ts';
import { doubtLoggedCause } from '../../../../../../src/control/healing/diagnose/causes/second-clue.ts';
import { NO_CLUES } from '../../../../../../src/control/healing/diagnose/causes/surroundings.ts';
import { separateUnlinked } from '../../../../../../src/control/healing/diagnose/causes/unlinked.ts';
import type { Surroundings } from '../../../../../../src/control/healing/diagnose/model.ts';
import { decideCause } from '../../../../../../src/control/healing/diagnose/pass.ts';
import {
  checkLines,
  whyNoRestart,
} from '../../../../../../src/control/incidents/text/diagnosis.ts';
import { disturbanceAt, errorsIn } from '../../../../../model/disturbances.ts';

const NOW_MS = 600_000;
const refOf = (name: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace: 'shop',
  name,
  uid: name,
});
const podOf = (name: string) => ({ namespace: 'shop', name, uid: name });
const partyOf = (name: string) => ({ name, workload: refOf(name) });
const failing = (name: string) =>
  errorsIn(
    { workload: refOf(name), pod: podOf(`${name}-0`), container: 'app' },
    {} as never,
    500_000,
    NOW_MS,
  );
const link = (client: string, server: string, hop: 1 | 2): Clue => ({
  type: 'Dependency',
  workload: refOf(client),
  server: refOf(server),
  host: server,
  hop,
  sources: [{ type: 'Setting', name: 'URL' }],
  state: 'Ready',
  changes: [],
});
const logs = (name: string, quote: string, more: Partial<ErrorClue> = {}): ErrorClue => ({
  type: 'Error',
  workload: refOf(name),
  source: 'Log',
  container: 'app',
  quote,
  classes: classifyError(quote),
  pods: [podOf(`${name}-0`), podOf(`${name}-1`)],
  cleanPods: [],
  perMinute: { before: 0, after: 60 },
  count: 50,
  firstMs: 500_000,
  lastMs: NOW_MS,
  continues: true,
  survivesRestart: false,
  ...more,
});

const aroundWith = (errors: readonly ErrorClue[]): Surroundings => ({
  state: {
    podsOf: (uid: string) =>
      [0, 1].map((at) => ({ facts: { ...podOf(`${uid}-${at}`), ready: true, containers: [] } })),
  } as never,
  investigationOf: (uid) => ({
    ...NO_CLUES,
    clues: uid === 'web' ? [link('web', 'pooler', 1), link('pooler', 'db', 2), ...errors] : [],
  }),
  calleesOf: () => [],
  nowMs: NOW_MS,
});

const decided = (
  errors: readonly ErrorClue[],
  cause: Partial<Suspect> = { kind: 'Code', probability: 0.5 },
) =>
  decideCause(
    'shop',
    { symptoms: [failing('web')], disturbance: disturbanceAt([partyOf('web')], cause, 500_000) },
    { around: aroundWith(errors) },
  );

const alone = { pods: [podOf('web-0')], cleanPods: [podOf('web-1')] };
const LOGIN = 'password authentication failed';

it.each([
  // pantsel/konga#725
  ['BackendRejects db', [logs('web', 'error: permission denied for relation users')]],
  // gke-labs/gemini-for-kubernetes-development#915
  [
    'BackendError db',
    [
      logs('web', 'MISCONF unable to persist'),
      logs('db', 'Failed opening the temp RDB file: Permission denied'),
    ],
  ],
  ['OwnError web', [logs('web', 'EACCES: permission denied'), logs('db', LOGIN)]],
  ['OwnError web', [logs('web', 'no such table: users')]],
  [
    'BackendError pooler',
    [logs('web', 'no more connections allowed'), logs('pooler', 'no more connections allowed')],
  ],
  ['BackendSilent pooler', [logs('web', 'connection refused')]],
  ['BackendSilent db', [logs('web', 'connection reset'), logs('pooler', 'connection refused')]],
  ['OneReplica web', [logs('web', 'it broke', alone)]],
  ['NotKnown web', [logs('web', 'it broke', { ...alone, count: 3 })]],
  ['NotKnown web', [logs('web', 'query timed out')]],
  ['NotKnown web', [logs('web', 'connection refused', { host: 'pay.example.com' })]],
  ['NotKnown web', [logs('db', 'connection reset by peer')]],
  ['NotKnown web', [logs('web', LOGIN, { count: 1 })]],
  ['NotKnown web', [logs('web', LOGIN, { continues: false, lastMs: 510_000 })]],
  ['NotKnown web', [logs('web', LOGIN, { perMinute: { before: null, after: 5 } })]],
])('finds %s, but confirms and quotes nothing (%#)', (expected, errors) => {
  const { check, fault } = decided(errors);
  expect(`${check} ${fault?.suspects[0].party.name}`).toBe(expected);
  expect(isSure(fault!)).toBe(false);
  expect(JSON.stringify(fault)).not.toContain(errors[0]?.quote);
  expect(decided(errors, { kind: 'Rollout' })).toEqual(decided([], { kind: 'Rollout' }));
});

it.each([
  ['OwnError web', 'database "reader" does not exist', 'helm', 495_000],
  ['OwnError web', LOGIN, 'helm', 495_000],
  ['BackendError db', 'database "reader" does not exist', 'helm', 300_000],
  ['BackendError db', LOGIN, 'kubectl-edit', 495_000],
  ['BackendError db', 'too many connections', 'helm', 495_000],
])('finds %s if both log "%s" after a change by %s at %i', (expected, line, manager, atMs) => {
  const suspect = { workload: refOf('web'), change: { kind: 'Secret', manager, atMs } };
  const weighing = { suspects: [suspect], fault: { onsetMs: 500_000 } } as never;
  const disturbance = disturbanceAt([partyOf('web')], { kind: 'Code', probability: 0.5 }, 500_000);
  const around = aroundWith([logs('web', line), logs('db', line)]);
  const leads = leadsToFollow(
    'shop',
    { symptoms: [failing('web')], disturbance },
    { around, weighing },
  );
  const fault = checkLeads(leads!);
  expect(`${fault?.check} ${fault?.suspects[0].party.name}`).toBe(expected);
});

it.each([
  ['docs', ['web'], true],
  ['docs', ['web', 'docs'], true],
  ['pooler', ['web'], true],
  ['pooler', ['web', 'pooler'], false],
])('weighs a rise in %s while %j fail', (root, names, isApart) => {
  const {
    suspects: [first],
    victims: [victim],
    ...rest
  } = disturbanceAt([root, 'web'].map(partyOf), { kind: 'Memory', probability: 0.5 });
  const web: Suspect = {
    ...first,
    party: partyOf('web'),
    kind: 'Code',
    probability: 0.3,
    isUnlinked: true,
  };
  const all = separateUnlinked(
    { ...rest, suspects: [first, web], victims: [{ ...victim!, isUnlinked: true }] },
    names.map(failing),
    aroundWith([]),
  );
  const suspects = disturbanceOf(all, 'web', 500_000)?.suspects.map(({ party }) => party.name);
  expect(suspects?.[0]).toBe(isApart ? 'web' : root);
  expect(suspects).not.toContain('docs');
});

it('blames a restarted backend whose next pod has not been created yet', () => {
  const fields = [{ path: 'spec.template.metadata.annotations.restartedAt' }];
  const changes = [{ kind: 'Template', fields, atMs: 490_000 }];
  const clues = [{ ...link('web', 'db', 1), state: 'Down', changes }] as never;
  const around: Surroundings = {
    ...aroundWith([]),
    state: { podsOf: () => [], changes: { of: () => [] } } as never,
    investigationOf: (uid) => (uid === 'web' ? { ...NO_CLUES, clues } : NO_CLUES),
  };
  const disturbance = disturbanceAt([partyOf('web')], { kind: 'Silent' }, 500_000);
  expect(checkBackends([{ symptoms: [failing('web')], disturbance }], around)).toMatchObject([
    { disturbance: { check: 'BackendDown' } },
  ]);
});

it.each([
  [490_000, 'BackendNotReady db'],
  [100_000, 'NotKnown web'],
])('weighs a guessed backend that has not been Ready since %i', (unreadySinceMs, expected) => {
  const sources = [{ type: 'Port', name: '5432' }];
  const clues = [{ ...link('web', 'db', 1), sources, state: 'Down', unreadySinceMs }] as never;
  const around = { ...aroundWith([]), investigationOf: () => ({ ...NO_CLUES, clues }) };
  const disturbance = disturbanceAt([partyOf('web')], { kind: 'Code', probability: 0.5 }, 500_000);
  const { check, fault } = decideCause(
    'shop',
    { symptoms: [failing('web')], disturbance },
    { around },
  );
  expect(`${check} ${fault?.suspects[0].party.name}`).toBe(expected);
});

it.each([
  ['nothing', 560_000, undefined, true],
  ['a restart', 560_000, 'spec.template.metadata.annotations.restartedAt', true],
  ['a deploy', 560_000, 'spec.template.spec.containers[app].image', false],
  ['90 s', 590_000, undefined, false],
])('decides whether a hang waits for CPU time after %s', (_, nowMs, path, waits) => {
  const changes = path ? [{ kind: 'Template', operation: 'Updated', fields: [{ path }] }] : [];
  const cpu: Clue = { type: 'Cpu', workload: refOf('db'), stopped: [], isBusy: false, seenMs: 0 };
  const usual = aroundWith([]);
  const around: Surroundings = {
    ...usual,
    state: { ...usual.state, changes: { of: () => changes } } as never,
    investigationOf: () => ({ ...NO_CLUES, clues: [link('web', 'db', 1), cpu] }),
    nowMs,
  };
  const disturbance = disturbanceAt([partyOf('web')], { kind: 'Silent' }, 500_000);
  expect(awaitsCpu({ symptoms: [failing('web')], disturbance }, around)).toBe(waits);
});

it.each([
  ['db', 'Template', 510_000, true],
  ['db', 'Template', 535_000, false],
  ['db', 'Template', null, false],
  ['db', 'Replicas', 510_000, false],
  ['docs', 'Template', 510_000, false],
  ['db pooler', 'Template', 510_000, false],
  ['web', 'Service', 1, true],
  ['web', 'Template', 510_000, false],
])('decides whether failures outlast a change of %s (%s), Ready at %s', (name, kind, ready, is) => {
  const change = { kind, operation: 'Updated', fields: [{ path: 'spec' }], atMs: 495_000 };
  const state = {
    podsOf: () => [{ facts: {}, readySinceMs: ready }],
    changes: { of: ({ uid }: { uid: string }) => (name.includes(uid) ? [change] : []) },
  } as never;
  const symptom = { sinceMs: 500_000, traceIds: [], failingMs: 540_000 };
  const fault = { symptoms: [{ ...failing('web'), symptom }], disturbance: null } as const;
  expect(outlastsDeploy(fault, { ...aroundWith([]), state })).toBe(is);
});

it('names and documents every check', () => {
  const page = readFileSync('docs/reference/causes.md', 'utf8');
  expect(
    Object.keys({ ...CAUSE_CHECKS, ...RESTART_CHECKS }).filter(
      (each) => !page.includes(`\`${each}\``),
    ),
  ).toEqual([]);
  expect(
    checkLines({ check: 'constructor', restart: { verdict: 'Wait', check: 'TooEarly' } }),
  ).toEqual([
    expect.stringMatching(/constructor$/),
    expect.stringContaining(RESTART_CHECKS.TooEarly.description),
  ]);
});

it('says why a restart waits, unless none is in prospect', () => {
  expect(whyNoRestart({ verdict: 'Wait', check: 'SharedFault' })).toContain(
    RESTART_CHECKS.SharedFault.description,
  );
  expect(whyNoRestart({ verdict: 'Wait', check: 'NoSuspicion' })).toBeUndefined();
  expect(whyNoRestart({ verdict: 'CannotHelp', check: 'Tried' })).toContain(
    RESTART_CHECKS.Tried.description,
  );
});

it.each([
  ['SameContainers', 'OwnError'],
  ['NotCompared', 'Release'],
])('follows a log beside a release with the verdict %s', (check, expected) => {
  const cause = { kind: 'Rollout', release: { template: 'b' } } as Partial<Suspect>;
  const decision = decideCause(
    'shop',
    { symptoms: [failing('web')], disturbance: disturbanceAt([partyOf('web')], cause, 500_000) },
    {
      around: aroundWith([logs('web', 'write /data/a: no space left on device')]),
      verdict: { verdict: 'Suspect', check, text: 'it may be the release' } as never,
    },
  );
  expect(decision.check).toBe(expected);
});

it.each([
  [true, 'Crash'],
  [false, 'Rollout'],
])('blames a restart for a crash unless memory ran out (%s)', (isOutOfMemory, kind) => {
  const cause = { kind: 'Rollout', ownKind: 'Crash', release: {} } as Partial<Suspect>;
  const { fault } = decideCause(
    'shop',
    { symptoms: [failing('web')], disturbance: disturbanceAt([partyOf('web')], cause, 500_000) },
    {
      verdict: { verdict: 'Suspect', check: 'SameContainers', text: 'it restarted' } as never,
      weighing: { conclusion: {}, suspects: [], fault: { isOutOfMemory } } as never,
    },
  );
  expect(fault?.suspects[0].kind).toBe(kind);
});

it.each([
  [true, 0.15, false],
  [true, 0.5, true],
  [undefined, 0.15, true],
] as const)(
  'weighs a pod that only a log names (%s) at a share of %d',
  (isOnlyLogged, errorShare, stays) => {
    const cause = {
      kind: 'Code',
      probability: 1,
      podUid: 'web-0',
      ...(isOnlyLogged && { isOnlyLogged }),
    } as const;
    const { disturbance } = doubtLoggedCause({
      symptoms: [{ ...failing('web'), measures: { errorShare } }],
      disturbance: disturbanceAt([partyOf('web')], cause, 500_000),
    });
    expect([isSure(disturbance!), disturbance?.suspects[0].podUid !== null]).toEqual([
      stays,
      stays,
    ]);
  },
);

it('prefers a new error to a usual one that has risen less', () => {
  const usual = { count: 12, perMinute: { before: 1, after: 5 } };
  const errors = [logs('web', 'it broke'), logs('web', 'no such file or directory', usual)];
  expect(decided(errors).check).toBe('NotKnown');
});

it.each([
  ['Overload web Surge', true, []],
  ['BackendSilent pooler Silent', true, [logs('web', 'connection refused')]],
  ['Overload web Surge', undefined, [logs('web', 'connection refused')]],
  ['Overload web Surge', true, [logs('web', 'sorry, too many clients already')]],
  [
    'Overload web Surge',
    true,
    [logs('web', 'connection refused', { perMinute: { before: 2, after: 60 } })],
  ],
] as const)('finds %s in an overload (fewer succeed: %s) (%#)', (expected, servesFewer, errors) => {
  const disturbance = {
    ...disturbanceAt([partyOf('web')], { kind: 'Surge' }, 500_000),
    check: 'Overload',
    overload: { before: 2, now: 9, ...(servesFewer && { servesFewer }) },
  } as const;
  const facts = { around: aroundWith(errors) };
  const { check, fault } = decideCause('shop', { symptoms: [failing('web')], disturbance }, facts);
  const { party, kind } = fault!.suspects[0];
  expect(`${check} ${party.name} ${kind}`).toBe(expected);
});

it.each([
  ['ReplicasHang db', 'Timeout', [0, 1], 0],
  ['NotKnown web', 'Timeout', [0], 0],
  ['NotKnown web', 'Status', [0, 1], 0],
  ['NotKnown web', 'Timeout', [0, 1], 550_000],
])('finds %s for a probe with %s in the replicas %j (%#)', (expected, result, at, startedAtMs) => {
  const pods = at.map((each) => podOf(`web-${each}`));
  const probe = { type: 'Probe', workload: refOf('web'), probe: 'Readiness', result, pods };
  const podsOf = (uid: string) =>
    [0, 1].map((each) => ({
      facts: { ...podOf(`${uid}-${each}`), createdAtMs: 0, containers: [{ startedAtMs }] },
      readySinceMs: uid === 'web' ? null : startedAtMs,
    }));
  const around: Surroundings = {
    ...aroundWith([]),
    state: { podsOf } as never,
    investigationOf: () => ({ ...NO_CLUES, clues: [link('web', 'db', 1), probe as never] }),
  };
  const symptoms = [{ ...failing('web'), outage: { reason: 'NotReady' } as never }] as const;
  const disturbance = disturbanceAt([partyOf('web')], { kind: 'Unavailable' }, 500_000);
  const { check, fault } = decideCause('shop', { symptoms, disturbance }, { around });
  expect(`${check} ${fault?.suspects[0].party.name}`).toBe(expected);
});
