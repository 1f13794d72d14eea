// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { rollback } from '../../../../../../../src/control/healing/actions/undo/rollback/action.ts';
import { verdictOn } from '../../../../../../../src/control/healing/diagnose/release/verdict.ts';
import { seenJobOf } from '../../../../../../../src/kubernetes/objects/job-facts.ts';
import { at } from '../../../../../../../src/kubernetes/objects/raw-json.ts';
import { exiting, released } from './released.ts';

const IMAGE = 'example.com/shop/web:2';
const ROLLOUT_MS = released().nowMs - 120_000;
/** Times are seconds since the rollout began. */
const ms = (second: number): number => ROLLOUT_MS + 1_000 * second;
const time = (second: number): string => new Date(ms(second)).toISOString();

interface Situation {
  readonly now?: number;
  readonly exit?: number;
  readonly runsSince?: number;
  readonly serving?: number;
  readonly grace?: string;
  readonly deadline?: number;
  readonly manager?: string;
  readonly metadata?: object;
  readonly requestsFail?: boolean;
  readonly fault?: 'errors';
  readonly job?: { image?: string; metadata?: object; spec?: object; status?: object };
}

const factsOf = ({
  now = 60,
  exit = now - 5,
  job,
  manager = 'helm',
  deadline = 600,
  ...rest
}: Situation) => {
  const base = exiting(
    released({
      manager,
      releases: [
        ['one', 600],
        [IMAGE, 2],
      ],
    }),
  );
  Object.assign(at(base.read, 'workload', 'metadata') as object, rest.metadata);
  const containers = [
    { ...base.target.containers[0]!, startedAtMs: rest.runsSince ? ms(rest.runsSince) : null },
  ];
  const { startupExits: _, ...release } = base.release!;
  const exits = { lastStartMs: ms(exit - 3), lastEndMs: ms(exit) };
  const facts = {
    ...base,
    nowMs: ms(now),
    params: { startupGrace: rest.grace },
    workload: { ...base.workload, progressDeadlineMs: 1_000 * deadline },
    peers: [
      ...base.peers.slice(0, rest.serving),
      { ...base.target, templateHash: IMAGE, ready: false, containers },
    ],
    release: {
      ...release,
      ...(rest.requestsFail ? { failsDuringStartup: exits } : { startupExits: exits }),
      ...(rest.fault && { fault: rest.fault }),
    },
  };
  const read =
    job &&
    seenJobOf({
      metadata: { name: 'schema', creationTimestamp: time(0), ...job.metadata },
      spec: { template: { spec: { containers: [{ image: job.image ?? IMAGE }] } }, ...job.spec },
      status: job.status ?? { active: 1 },
    });
  const deploy = { changes: [], suspects: [], knowsConfigMaps: true, jobs: read ? [read] : [] };
  return { ...facts, deploy };
};

const waits = (facts: ReturnType<typeof released>): boolean =>
  rollback.preconditions.find(({ objection }) => objection(facts) !== null)?.reason ===
  'NotCorroborated';

const done = (second: number) => ({ status: { succeeded: 1, completionTime: time(second) } });
const FAILED = { conditions: [{ type: 'Failed', status: 'True', lastTransitionTime: time(58) }] };

describe('pods that exit before they are Ready', () => {
  it.each<[Situation, boolean]>([
    [{}, true],
    [{ grace: '30s' }, false],
    [{ job: {}, now: 590 }, true],
    [{ job: {}, now: 610 }, false],
    [{ job: {}, now: 610, deadline: 1_800 }, true],
    [{ job: {}, manager: 'argocd-controller' }, true],
    [{ job: {}, serving: 3 }, true],
    [{ job: {}, grace: '5m', serving: 2 }, false],
    [{ job: { status: { failed: 1 } } }, true],
    [{ job: { status: FAILED }, grace: '30s' }, false],
    [{ job: { spec: { suspend: true } }, grace: '30s' }, false],
    [{ job: done(-10), grace: '30s' }, false],
    [{ job: done(400), exit: 340, now: 630 }, true],
    [{ job: done(400), exit: 401, now: 630 }, true],
    [{ job: done(400), exit: 643, now: 650 }, false],
    [{ job: done(400), exit: 340, now: 750, runsSince: 640 }, true],
    [{ job: done(400), exit: 340, now: 770, runsSince: 640 }, false],
    [{ job: done(899), now: 900 }, false],
    [{ grace: '5m', now: 290, deadline: 60 }, true],
    [{ grace: '5m', exit: 175, now: 330 }, true],
    [{ grace: '5m', exit: 339, now: 340 }, false],
    [{ grace: '5m', exit: 299, now: 490 }, false],
  ])('%j: waits %s', (situation, expected) => {
    expect(waits(factsOf(situation))).toBe(expected);
  });

  it.each([
    ['a drain, and are about to be replaced', 3, true],
    ['the rollout', 2, false],
  ])('beside previous pods that terminate because of %s', (_, replicas, expected) => {
    const facts = factsOf({ grace: '5m', serving: 3 });
    for (const each of at(facts.read, 'revisions') as { spec: object }[])
      Object.assign(each.spec, { replicas });
    const peers = facts.peers.map((pod, index) => ({ ...pod, deleting: index === 0 }));
    expect(waits({ ...facts, peers })).toBe(expected);
  });

  it.each<[Situation, boolean]>([
    [{ job: {} }, true],
    [{ job: {}, now: 610 }, false],
    [{ job: { status: FAILED, metadata: { name: 'smoke-test' } }, grace: '5m' }, false],
    [{ grace: '5m' }, false],
  ])('%j: a request for approval waits %s', (situation, expected) => {
    expect(waits({ ...factsOf(situation), needsApproval: true })).toBe(expected);
  });

  it.each<[Situation, string]>([
    [{ grace: '5m' }, 'Suspect'],
    [{ job: {} }, 'Suspect'],
    [{ job: done(899), exit: 340, now: 900 }, 'Suspect'],
    [{ grace: '30s' }, 'Cause'],
    [{ grace: '5m', exit: 339, now: 340 }, 'Cause'],
    [{ grace: '5m', serving: 2 }, 'Cause'],
    [{ grace: '5m', fault: 'errors' }, 'Cause'],
  ])('%j: while requests fail, the verdict is %s', (situation, expected) => {
    expect(verdictOn(factsOf({ ...situation, requestsFail: true })).verdict).toBe(expected);
  });
});

const HELM = { annotations: { 'meta.helm.sh/release-name': 'store' } };
const FLUX = { labels: { 'kustomize.toolkit.fluxcd.io/name': 'apps' } };
const tracked = (id: string) => ({ annotations: { 'argocd.argoproj.io/tracking-id': id } });
const CRON = { apiVersion: 'batch/v1', kind: 'CronJob', name: 'a', uid: 'a', controller: true };

it.each<[string, boolean, object, object, string?]>([
  ['of Helm', true, HELM, HELM],
  ['of a Helm hook', true, HELM, { name: 'store-schema' }],
  ['of Argo CD', true, tracked('a:apps/Deployment:shop/web'), tracked('a:batch/Job:shop/schema')],
  ['of Flux', true, FLUX, FLUX],
  ['with the same label', true, {}, { labels: { app: 'web' } }],
  ['from the same build', true, {}, {}, 'example.com/shop/migrations:2'],
  ['with nothing in common', false, HELM, { name: 'webhook' }],
  ['of another application', false, tracked('a:x'), { ...tracked('b:x'), name: 'web-schema' }],
  ['of an earlier upgrade', false, HELM, { ...HELM, creationTimestamp: time(-3_600) }],
  ['of a CronJob', false, HELM, { ...HELM, ownerReferences: [CRON] }, IMAGE],
])('a Job %s belongs to the release: %s', (_, expected, metadata, own, image = 'flyway:10') => {
  expect(waits(factsOf({ metadata, grace: '30s', job: { image, metadata: own } }))).toBe(expected);
});
