// SPDX-License-Identifier: Apache-2.0
// biome-ignore-all lint/suspicious/noThenProperty: a field of the API.
// Temporal rules in the whole loop on a virtual clock.
import { afterEach, describe, expect, it } from 'vitest';
import { printIncident } from '../../../src/cli/explain/page.ts';
import { Page } from '../../../src/cli/page.ts';
import { readView } from '../../../src/console/screens.ts';
import { factsOf } from '../../../src/control/incidents/text/facts.ts';
import { parseViolation } from '../../../src/kubernetes/objects/parse-incident.ts';
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import { fixedReader, SETTINGS } from '../../fixtures/console/fixed-reader.ts';
import { LoopWorld, type LoopWorldOptions, NAMESPACE } from '../../model/loop-world.ts';
import { invariantOf } from '../../unit/control/safety/invariant-of.ts';
import type { SpecPatch } from '../../unit/control/safety/valid-input.ts';

const INVARIANTS = { group: 'homeostat.dev', resource: 'invariantspecs' } as const;
const READY = 'pods.filter(p, p.ready).size()';

/** What `explain` and the console show of an Incident. */
const screensOf = async (stored: ModelObject): Promise<readonly string[]> => {
  const page = new Page({ width: 400, isColoured: false });
  printIncident(page, factsOf(parseViolation(stored)!, []), { program: 'x', now: 0 });
  const context = { reader: fixedReader([{ ...stored, kind: 'Incident' }]), settings: SETTINGS };
  const id = { namespace: NAMESPACE, name: stored.metadata.name };
  const view = await readView('incident', id, context);
  return [page.toString(), JSON.stringify(view.incident.value?.timeline)];
};

describe('a temporal rule in the loop', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  const put = (spec: SpecPatch, name = 'kept') =>
    world.server.put(INVARIANTS, {
      metadata: { name, namespace: NAMESPACE },
      spec: invariantOf(spec).spec,
    });
  const pass = (seconds: number) => world.clock.advance(1_000 * seconds);
  const open = async (spec: SpecPatch, options: LoopWorldOptions = {}): Promise<void> => {
    world = new LoopWorld({ policy: { mode: 'Observe' }, sampleMs: 2_000, ...options });
    put(spec);
    await pass(5);
  };
  const holds = () => world.all('invariantspecs')[0]?.status?.conditions?.[0];
  const incidents = () => world.all('incidents').map((each) => each.status);
  const setReady = (count: number): void => {
    for (const [index, { metadata }] of world.web.pods().entries()) {
      world.server.update(PODS, { namespace: NAMESPACE, name: metadata.name }, (pod) => {
        pod.status.conditions = [{ type: 'Ready', status: index < count ? 'True' : 'False' }];
      });
    }
  };

  it('keeps its Incident and the timeline through a restart, until the response comes', async () => {
    await open({ temporal: { whenever: `${READY} == 1`, then: `${READY} == 3`, within: '30s' } });
    expect(holds()).toMatchObject({ status: 'Unknown', reason: 'WindowIncomplete' });
    await pass(30);
    expect(holds()).toMatchObject({ status: 'True' });
    setReady(1);
    await pass(5);
    setReady(2);
    await pass(20);
    expect(incidents()).toEqual([]);
    await pass(15);
    expect(incidents()).toMatchObject([{ state: 'Open', reason: 'InvariantViolated' }]);
    const [{ timeline, cause }] = incidents();
    const times = timeline.map(({ time }: { time: string }) =>
      Math.floor(Date.parse(time) / 1_000),
    );
    expect([times.length, times[3] - times[1]]).toEqual([4, 30]);
    await world.restart();
    await pass(10);
    expect(holds()).toMatchObject({ status: 'Unknown', reason: 'WindowIncomplete' });
    expect(incidents()).toMatchObject([{ state: 'Open', timeline, cause }]);
    // The new leader has never seen `whenever`.
    await pass(40);
    expect(holds()).toMatchObject({ status: 'False' });
    expect(incidents()).toMatchObject([{ state: 'Open', timeline }]);
    setReady(3);
    await pass(5);
    expect(incidents()).toMatchObject([{ state: 'Resolved', timeline: [...timeline, {}] }]);
    for (const shown of await screensOf(world.all('incidents')[0] as ModelObject))
      for (const { values } of incidents()[0].timeline) expect(shown).toContain(values);
  });

  it('starts again in a new term and with a new rule, but not with a new description', async () => {
    await open({ recoversWithin: { duration: '10s' } });
    const edit = (change: SpecPatch) =>
      world.server.update(INVARIANTS, { namespace: NAMESPACE, name: 'kept' }, ({ spec }) => {
        Object.assign(spec, change);
      });
    const statusAfter = async (change: () => unknown) => {
      await pass(12);
      change();
      await pass(3);
      return holds().status;
    };
    expect(await statusAfter(() => edit({ description: 'new' }))).toBe('True');
    expect(await statusAfter(() => edit({ recoversWithin: { duration: '9s' } }))).toBe('Unknown');
    expect(await statusAfter(() => world.loop.lead(new AbortController().signal))).toBe('Unknown');
  });

  it.each([
    ['0s', [{ state: 'Resolved', timeline: expect.any(Array) }]],
    ['10s', []],
  ])('reports a violation of one second unless `for` is longer: %s', async (wait, expected) => {
    await open({ temporal: { formula: `${READY} == 3` }, for: wait });
    setReady(2);
    await world.clock.until(() => holds().status === 'False', 5_000);
    setReady(3);
    await pass(20);
    expect(incidents()).toMatchObject(expected);
    expect(holds()).toMatchObject({ status: 'True' });
  });

  it('does not stop healing, whether it is Unknown, violated or invalid', async () => {
    await open(
      { temporal: { atMost: 1, times: 'replicas == 0', per: '1h' } },
      { policy: {}, sampleMs: 400 },
    );
    put({ temporal: { never: 'replicas == 3', longerThan: '1s' } }, 'violated');
    put({ temporal: { formula: 'eventually true' } }, 'invalid');
    put({ availabilitySLO: { objective: '99.9%' } }, 'slo');
    world.leak(world.web.pods()[0] as ModelObject);
    expect(await world.clock.until(() => world.evicted().length > 0, 180_000)).toBe(true);
    const reasons = world
      .all('invariantspecs')
      .map(({ metadata, status }) => [metadata.name, status.conditions[0].reason]);
    expect(Object.fromEntries(reasons)).toEqual({
      kept: 'WindowIncomplete',
      slo: 'WindowIncomplete',
      violated: 'Violated',
      invalid: 'Invalid',
    });
  });

  it.each([
    [{ availabilitySLO: { objective: '99.9%' } }],
    [
      {
        temporal: {
          never: 'it.errorRate > 0.1',
          longerThan: '20s',
          bindings: [{ name: 'it', requests: {} }],
        },
      },
    ],
  ])('reads the requests of the workload: %j', async (spec) => {
    await open(spec, { failing: 9 });
    await pass(70);
    expect(incidents()).toMatchObject([{ state: 'Open', timeline: expect.any(Array) }]);
  });
});
