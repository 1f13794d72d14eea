// SPDX-License-Identifier: Apache-2.0
// The evidence against a release, from requests and pod changes through the real engine.
import { describe, expect, it } from 'vitest';
import type { Batch } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { type Behaviour, Watched } from '../watched.ts';

const V2 = { templateHash: 'v2' };
const FAILS = { errorShare: 0.5 };
const whenNew = (does: Behaviour) => (pod: { templateHash: string }) =>
  pod.templateHash === 'v2' ? does : {};

const settled = (...detectors: readonly string[]) =>
  new Watched(['ErrorRate', 'Latency', 'CrashLoop', ...detectors]).run(150);
const replaced = (web = settled('RolloutRegression')) =>
  web.put('c', V2).put('d', V2).remove('a', 'b');

const verdictOn = ({ engine, nowMs }: Watched): string => {
  const [found] = engine.query({ kind: 'disturbances', nowMs }).disturbances;
  const { release } = found!.suspects[0];
  if (release === undefined) return 'cleared';
  return release.alternatives.length > 0 ? 'contested' : release.kind;
};

const flip = (web: Watched): Watched => {
  const batch: Batch = {
    signal: 'logs',
    receivedAtMs: web.nowMs,
    gauges: [],
    items: 1,
    rejected: 0,
    rejectionMessage: '',
    changes: [{ claim: { podUid: 'c' }, timeMs: web.nowMs, flag: 'checkout' }],
  };
  web.engine.ingest(batch, web.nowMs);
  return web;
};

describe.each([FAILS, { ms: 900 }])('a release with %o', (fault) => {
  it('is blamed from its first requests, also without the trigger for rollouts', () => {
    expect(verdictOn(replaced().run(60, fault))).toBe('Contrast');
    expect(verdictOn(replaced(settled()).run(60, fault))).toBe('Contrast');
  });

  it('is blamed beside previous pods, though it began well', () => {
    const web = settled('RolloutRegression').put('c', V2).run(45);
    expect(verdictOn(web.run(60, whenNew(fault)))).toBe('Contrast');
  });

  it('is cleared by a good start', () => {
    expect(verdictOn(replaced().run(45).run(60, fault))).toBe('cleared');
  });

  it('is not blamed if its first requests were not seen', () => {
    expect(verdictOn(replaced().run(60, { isLost: true }).run(60, fault))).toBe('None');
  });

  it('is not blamed if one of its pods is fine', () => {
    const web = replaced().run(90, ({ ref }) => (ref.pod.uid === 'c' ? fault : {}));
    expect(verdictOn(web)).toBe('None');
  });

  it('competes with a flag', () => {
    expect(verdictOn(flip(replaced()).run(60, fault))).toBe('contested');
  });

  it('competes with a ConfigMap that was edited since the previous pods started', () => {
    const web = replaced().run(60, fault);
    const object = { kind: 'ConfigMap', namespace: 'shop', name: 'settings' };
    const edit = { kind: 'ConfigMap', object, operation: 'Updated', fields: [] } as const;
    const edits = [{ ...edit, manager: 'kubectl', atMs: web.nowMs - 3_600_000 }];
    web.engine.query({ kind: 'changes', workload: web.pods.get('c')!.ref.workload!, edits });
    expect(verdictOn(web)).toBe('contested');
  });

  it('competes with an eviction', () => {
    expect(verdictOn(replaced().run(5, fault).remove('d').run(60, fault))).toBe('contested');
  });

  it('competes with a jump in load, also when that has become the usual one', () => {
    const busy = { ...fault, perSecond: 20 };
    const web = replaced().run(60, busy);
    expect([verdictOn(web), verdictOn(web.run(300, busy))]).toEqual(['contested', 'contested']);
  });
});

it('does not yet blame a release whose requests have all failed for only 15 s', () => {
  const web = replaced().run(15, { errorShare: 1 }).run(5, { isLost: true });
  expect([verdictOn(web), verdictOn(web.run(15, { errorShare: 1 }))]).toEqual([
    'Pending',
    'Contrast',
  ]);
});

it('says that every request has failed only if it has seen that', () => {
  const ALL = { errorShare: 1 };
  const outcomeOf = ({ engine, nowMs }: Watched) =>
    engine.query({ kind: 'disturbances', nowMs }).disturbances[0]?.suspects[0].release?.requests;
  const stories = [
    replaced().run(60, ALL),
    replaced().run(60, { errorShare: 0.95 }),
    replaced().run(60, { isLost: true }).run(60, ALL),
    replaced().run(30, ALL).run(60, { isLost: true }).run(30, ALL),
  ];
  expect(stories.map(outcomeOf)).toEqual(['AllFailed', 'SomeSucceeded', undefined, undefined]);
});

describe('a release whose requests begin to fail later', () => {
  it('stays a suspect if they were slow from the start, since the failures may be timeouts', () => {
    const web = replaced().run(60, { ms: 900 });
    expect(verdictOn(web.run(60, { ms: 900, ...FAILS }))).toBe('None');
  });

  it('is cleared if only its first ones were slow', () => {
    expect(verdictOn(replaced().run(10, { ms: 900 }).run(50).run(60, FAILS))).toBe('cleared');
  });
});

describe('a release that fails beside previous pods', () => {
  it('is not blamed if those have become slow', () => {
    const web = settled('RolloutRegression').run(20, { ms: 300 }).put('c', V2);
    web.run(60, (pod) => ({ ms: 300, ...whenNew(FAILS)(pod) }));
    expect(verdictOn(web)).toBe('None');
  });
});

describe('a release whose pods crash', () => {
  const single = () => settled('RolloutRegression').put('c', V2).remove('a', 'b');

  it('is blamed if every run is about as long', () => {
    expect(verdictOn(single().run(40).crash('c', 3, 40))).toBe('Contrast');
  });

  it('is not blamed if only the first run was long', () => {
    expect(verdictOn(single().run(60).crash('c', 3))).toBe('None');
  });

  it('is not blamed if a pod ran much longer until it was deleted', () => {
    const verdictAfter = (seconds: number) =>
      verdictOn(single().run(seconds).remove('c').run(200).put('d', V2).run(5).crash('d', 3));
    expect([verdictAfter(5), verdictAfter(240)]).toEqual(['Contrast', 'None']);
  });

  it('is blamed if the previous pods exited only at their start, and have run since', () => {
    const web = settled('RolloutRegression').put('e').run(5).crash('e', 3).run(180);
    web.put('c', V2).remove('a', 'b', 'e');
    expect(verdictOn(web.run(5).crash('c', 3))).toBe('Contrast');
  });

  it('is not blamed if the previous pods crashed too', () => {
    const web = settled('RolloutRegression').crash('a').put('c', V2).remove('a', 'b');
    expect(verdictOn(web.run(5).crash('c', 3))).toBe('None');
  });
});

describe('exits of a new pod beside previous pods', () => {
  const exited = (podReady: boolean) => {
    const web = settled('RolloutRegression').put('c', { ...V2, podReady });
    for (const restartCount of [0, 1, 2]) {
      const lastTermination = { reason: 'Error', finishedAtMs: web.run(5).nowMs };
      web.put('c', { ...V2, podReady: false, startedAtMs: null, restartCount, lastTermination });
    }
    return web.run(5);
  };
  const exitsOf = ({ engine, nowMs }: Watched) =>
    engine.query({ kind: 'disturbances', nowMs }).disturbances[0]!.suspects[0].release
      ?.startupExits;

  it('are part of its start only if it was never Ready, and no requests fail', () => {
    const all = [exited(false), exited(true), exited(false).run(30, FAILS)];
    expect(all.map((web) => exitsOf(web) !== undefined)).toEqual([true, false, false]);
  });

  it('are no contrast once another new pod is Ready', () => {
    const web = exited(false).put('d', V2).run(5);
    expect([verdictOn(web), exitsOf(web)?.firstReadyMs]).toEqual(['Pending', expect.any(Number)]);
  });
});
