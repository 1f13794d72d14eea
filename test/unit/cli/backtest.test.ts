// SPDX-License-Identifier: Apache-2.0
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import type { Report } from '../../../src/offline/backtest/backtest.ts';
import {
  list,
  marked,
  memoryLine,
  object,
  pod,
  replicaSet,
  START_MS,
  workload,
} from '../offline/backtest/past.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const nobody = new CannedTransport([], [{ path: /./, code: 0, message: 'asked a cluster' }]);
const folder = mkdtempSync(join(tmpdir(), 'backtest-'));
afterAll(() => rmSync(folder, { recursive: true }));

let files = 0;
const file = (...documents: readonly (string | object)[]): string => {
  const path = join(folder, `${files++}.yaml`);
  const texts = documents.map((each) => (typeof each === 'string' ? each : stringify(each)));
  writeFileSync(path, texts.join('---\n'));
  return path;
};

const ours = (kind: string, spec: object) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind,
  metadata: { name: 'web' },
  spec,
});
const policy = (more: object = {}, kind = 'HealingPolicy') =>
  ours(kind, {
    mode: 'Auto',
    targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
    triggers: [{ name: 'leak', memoryLeak: { horizon: '5m', resolution: '2s' } }],
    actions: [{ name: 'restart', restart: {} }],
    safety: { cooldown: { perTarget: '25s', perAction: '10s' } },
    ...more,
  });

/** Two of three pods leak. The first was gone when the objects were listed. */
const [FIRST, SECOND, SOUND] = ['web-a-11111', 'web-a-22222', 'web-a-33333'];
const OBJECTS = [workload(3), replicaSet('a', -9_000), pod(SECOND, -900), pod(SOUND, -900)];
const LINES = Array.from({ length: 150 }, (_, second) => {
  const base = 60 + (second % 5) / 5;
  return memoryLine(second, {
    [FIRST]: base + 1.2 * second,
    [SECOND]: base + second,
    [SOUND]: base,
  });
});
const USUAL = {
  policy: file(policy()),
  otlp: file(LINES.join('')),
  objects: file(list(...OBJECTS)),
};

const ask = (flags: object = {}, surroundings = {}) => {
  const given = Object.entries({ ...USUAL, ...flags }).filter(([, value]) => value !== undefined);
  const argv = ['backtest', ...given.map(([name, value]) => `--${name}=${value}`)];
  return say(nobody, argv, { columns: null, ...surroundings });
};
const report = async (flags: object = {}): Promise<Report> => {
  const { out, complaint } = await ask({ ...flags, output: 'json' });
  expect(complaint).toBe('');
  return JSON.parse(out);
};

describe('backtest', () => {
  it('counts each action once, and names the guard that blocked and those that could not judge', async () => {
    const { code, out } = await ask();
    expect(out).toContain('this policy would have acted 2 times: 1 incident');
    expect(out.match(/(?<=restart +shop\/pod\/)\S+/g)).toEqual([FIRST, SECOND]);
    expect(out).toMatch(
      /blocked +restart of shop\/pod\/web-a-22222 by the guard cooldown for \d+s/,
    );
    expect(out).toContain('Guard corroborated: not evaluated: metrics.k8s.io keeps no history');
    expect(out).toMatch(/Guard rehearsalAccepted: not evaluated: .*PodDisruptionBudgets/);
    expect(code).toBe(0);
  });

  it('shows the one trial that pods which all stop being Ready would have got', async () => {
    const unready = [FIRST, SECOND, SOUND].map((name) => {
      const ready = pod(name, -900);
      const conditions = [
        {
          type: 'Ready',
          status: 'False',
          reason: 'ContainersNotReady',
          lastTransitionTime: new Date(START_MS + 10_000).toISOString(),
        },
      ];
      return {
        ...ready,
        spec: { ...ready.spec, nodeName: 'a' },
        status: { ...ready.status, conditions },
      };
    });
    const triggers = [{ name: 'outage', unavailable: {} }];
    const { actions } = await report({
      policy: file(policy({ triggers, actions: [{ name: 'try', restartWorkload: {} }] })),
      objects: file(list(...OBJECTS.slice(0, 2), ...unready)),
    });
    expect(actions).toMatchObject([{ action: 'restartWorkload', needsApproval: true }]);
  });

  it('shows the raiseLimit that OOM kills would have got', async () => {
    const killed = pod(SECOND, -300, {
      restartCount: 4,
      state: { waiting: { reason: 'CrashLoopBackOff' } },
      lastState: {
        terminated: {
          reason: 'OOMKilled',
          exitCode: 137,
          startedAt: new Date(START_MS - 30_000).toISOString(),
          finishedAt: new Date(START_MS).toISOString(),
        },
      },
    });
    const triggers = [{ name: 'crashes', crashLoop: {} }];
    const { actions } = await report({
      policy: file(policy({ triggers, actions: [{ name: 'more', raiseLimit: {} }] })),
      objects: file(list(...OBJECTS.slice(0, 2), killed, pod(FIRST, -900), pod(SOUND, -900))),
    });
    expect(actions).toMatchObject([{ action: 'raiseLimit', needsApproval: true }]);
  });

  it('asks a workload for request telemetry, unless it is called as a database', async () => {
    const attributes = (all: Record<string, string>) =>
      Object.entries(all).map(([key, stringValue]) => ({ key, value: { stringValue } }));
    const service = {
      ...object('Service', 'cache', -900),
      apiVersion: 'v1',
      spec: { selector: { app: 'web' } },
    };
    const notesWith = async (host: string) => {
      const lines = [1, 20].map((second) => {
        const time = `${START_MS + 1_000 * second}000000`;
        const span = {
          traceId: `${second}`.padStart(32, 'a'),
          spanId: 'b'.repeat(16),
          name: 'GET',
          kind: 3,
          startTimeUnixNano: time,
          endTimeUnixNano: time,
          attributes: attributes({
            'db.system.name': 'redis',
            'db.namespace': 'carts',
            'server.address': host,
          }),
        };
        const resource = { attributes: attributes({ 'service.name': 'client' }) };
        return `${JSON.stringify({ resourceSpans: [{ resource, scopeSpans: [{ spans: [span] }] }] })}\n`;
      });
      const { notes } = await report({
        policy: file(policy({ triggers: [{ name: 'errors', errorRate: {} }] })),
        otlp: file(lines.join('')),
        objects: file(list(...OBJECTS, service)),
      });
      return notes.join();
    };
    expect(await notesWith('cache.example')).toContain('could never evaluate web');
    expect(await notesWith('cache.shop')).not.toContain('could never evaluate');
  });

  it('tells how two versions differ', async () => {
    const [once, slow] = ['1h', '35s'].map((perTarget) =>
      file(policy({ safety: { cooldown: { perTarget, perAction: '10s' } } })),
    );
    const differences = async (flags: object) =>
      (await ask(flags)).out.match(/(new|no longer|sooner|later) +restart.*|No action differs/g);
    const what = `restart of shop/pod/${SECOND}`;
    expect(await differences({ against: once })).toEqual([`new       ${what}`]);
    expect(await differences({ policy: once, against: slow })).toEqual([`no longer ${what}`]);
    expect(await differences({ against: slow })).toEqual([`sooner    ${what}, by 10s`]);
    expect(await differences({ against: USUAL.policy })).toEqual(['No action differs']);
  });

  it('tells that a version no longer asks, and how much the other saw', async () => {
    const asking = file(policy({ mode: 'Approve' }));
    const { out } = await ask({ against: asking });
    expect(out).toContain('The other version would have acted 2 times: 1 incident');
    expect(out.match(/(?<=unasked +restart of shop\/pod\/)\S+/g)).toEqual([FIRST, SECOND]);
  });

  it.each([
    ['Approve', [true, true]],
    ['Observe', []],
  ])('obeys a step in mode %s', async (mode, asks) => {
    const spec = { mode: 'Auto', actions: [{ name: 'restart', restart: {}, mode }] };
    const { actions } = await report({ policy: file(policy(spec)) });
    expect(actions.map(({ needsApproval }) => needsApproval)).toEqual(asks);
  });

  it('obeys a PodDisruptionBudget among the objects', async () => {
    const budget = {
      ...object('PodDisruptionBudget', 'all', -900),
      apiVersion: 'policy/v1',
      spec: { selector: {}, maxUnavailable: 0 },
      status: { disruptionsAllowed: 0 },
    };
    const { actions, blocked } = await report({ objects: file(list(...OBJECTS, budget)) });
    expect(actions).toEqual([]);
    expect(blocked[0]?.reason).toBe('PDBBlocked');
  });

  it('checks what a rollback needs among the objects, and asks where that kind is not listed', async () => {
    const previous = replicaSet('a', -9_000);
    Object.assign(previous.spec.template.spec, { volumes: [{ configMap: { name: 'old' } }] });
    const containerStatuses = [
      { name: 'app', state: { waiting: { reason: 'ErrImagePull', message: 'not found' } } },
    ];
    // It has a node, so its Events are asked for, and the file has none.
    const started = pod('web-b-44444', 10);
    const stuck = {
      ...started,
      spec: { ...started.spec, nodeName: 'a' },
      status: { phase: 'Pending', containerStatuses },
    };
    const owned = [
      previous,
      replicaSet('b', 10, '2'),
      stuck,
      pod(SECOND, -900),
      pod(SOUND, -900),
    ].map((each) =>
      marked(each, {
        labels: { app: 'web', 'pod-template-hash': each.metadata.name.split('-')[1] },
      }),
    );
    const flags = {
      otlp: file(
        LINES.slice(0, 40)
          .map((_, at) => memoryLine(at, { [SOUND]: 60 }))
          .join(''),
      ),
      policy: file(
        policy({
          triggers: [{ name: 'release', rolloutRegression: { readyWithin: '5s' } }],
          actions: [{ name: 'back', rollback: {} }],
        }),
      ),
    };
    const outcome = async (...maps: readonly string[]) => {
      const listed = maps.map((name) => ({ ...object('ConfigMap', name, -900), apiVersion: 'v1' }));
      const all = list(workload(2, 'b'), ...owned, ...listed);
      const { actions, blocked } = await report({ ...flags, objects: file(all) });
      return actions[0]?.needsApproval ?? blocked[0]?.reason;
    };
    expect([await outcome('old'), await outcome('new'), await outcome()]).toEqual([
      false,
      'NoWayBack',
      true,
    ]);
  });

  it('evaluates temporal rules, also without a policy', async () => {
    const target = { kind: 'Deployment', resourceName: 'web' };
    const bindings = [{ name: 'memory', metric: { name: 'container.memory.working_set' } }];
    const never = "memory.max > quantity('120Mi')";
    const high = ours('InvariantSpec', {
      target,
      temporal: { never, longerThan: '30s', bindings },
    });
    const slow = ours('InvariantSpec', { target, recoversWithin: { duration: '1h' } });
    const { out, code } = await ask({
      policy: file(high, { ...slow, metadata: { name: 'slow' } }),
    });
    expect(code).toBe(0);
    expect(out).toContain('1 incident');
    const [above, violated] = [/(\S+) `never` is true/, /(\S+) violated:/].map((pattern) =>
      Date.parse(`2026-01-01T${pattern.exec(out.slice(out.indexOf('timeline')))?.[1]}Z`),
    );
    expect(Number(violated) - Number(above)).toBe(30_000);
    expect(out.match(/^! .*/gm)).toContainEqual(expect.stringContaining('shop/slow is Unknown'));
    expect(out).not.toContain('No namespace');
  });

  it('does not judge an invariant whose objects were not recorded', async () => {
    const spread = ours('InvariantSpec', {
      target: { kind: 'Deployment', resourceName: 'web' },
      noSingleZone: {},
    });
    const { actions } = await report({ policy: file(policy(), spread) });
    expect(actions[0]?.notJudged.invariants).toContain('nodes are not among the objects');
  });

  it.each([
    ['a policy that only observes', { policy: file(policy({ mode: 'Observe' })) }],
    [
      'a policy of the cluster',
      { policy: file(policy({ namespaceSelector: {} }, 'ClusterHealingPolicy')) },
    ],
    [
      'lists that were appended',
      { objects: file(OBJECTS.map((each) => stringify(list(each))).join('')) },
    ],
    [
      'objects as JSON',
      { objects: file(OBJECTS.map((each) => JSON.stringify(each, null, 4)).join('\n')) },
    ],
    ['the items of a list alone', { objects: file(JSON.stringify(OBJECTS, null, 2)) }],
    ['a gap of a year', { otlp: file(memoryLine(-3e7, { other: 1 }) + LINES.join('')) }],
  ])('takes %s', async (_, flags) => {
    expect((await report(flags)).actions).toHaveLength(2);
  });

  it('does not pass blindness off as calm', async () => {
    const short = await report({ otlp: file(LINES.slice(0, 3).join('')) });
    expect(short.notes.join()).toContain('trigger leak could never evaluate web');
    const targets = [{ name: 'web', kind: 'Deployment', resourceName: 'other' }];
    const vain = await report({ policy: file(policy({ targets })) });
    expect(vain.notes.join()).toContain('trigger leak had nothing to evaluate');
  });

  it('says how far it is, beside the answer', async () => {
    let calls = 0;
    const { complaint } = await ask({}, { now: () => 50 * calls++ });
    expect(complaint).toMatch(
      /^reading .*: \d+ requests\n(replaying: \d+ % of 150 requests\n){2}$/,
    );
  });

  it.each([
    ['--otlp is required', { otlp: undefined }],
    ['no such file or directory: nowhere', { otlp: 'nowhere' }],
    ['it has no resourceSpans', { otlp: USUAL.objects }],
    ['it is empty', { otlp: file('') }],
    ['no Deployment or other workload', { objects: USUAL.policy }],
    ['no ReplicaSets', { objects: file(workload(1)) }],
    ['cannot read the document that begins at line 2', { objects: file('a: 1\n', 'b: [') }],
    [
      'begins at line 1: it is truncated',
      { objects: file(stringify({ apiVersion: 'v1', items: OBJECTS }), list(...OBJECTS)) },
    ],
    ['it is truncated', { objects: file(list(...OBJECTS), { object: workload(3) }) }],
    ['has no HealingPolicy', { policy: USUAL.objects }],
    ['spec.mode', { policy: file(policy({ mode: 'Yes' })) }],
    ['the objects have workloads in shop', { namespace: 'prod' }],
  ])('refuses: %s', async (message, flags) => {
    expect(await ask(flags)).toMatchObject({
      code: 2,
      complaint: expect.stringContaining(message),
    });
  });
});
