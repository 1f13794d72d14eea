// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { Incident } from '../../../../src/api/incident.ts';
import { decodePlot, type IncidentPlot, PLOT_LIMITS } from '../../../../src/api/incident-plot.ts';
import type { ApiReply } from '../../../../src/base/domain/cluster/cluster.ts';
import type { Analysis } from '../../../../src/base/domain/messages/analysis.ts';
import { endOf, type SeriesQuery, timesOf } from '../../../../src/base/domain/messages/series.ts';
import { timeText } from '../../../../src/base/domain/runtime/clock.ts';
import { IncidentPlots } from '../../../../src/control/incidents/plots.ts';
import type { ClusterState } from '../../../../src/kubernetes/cache/cluster-state.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import { incident } from '../../../fixtures/api/records.ts';

/** An open Incident about a pod whose memory is the seconds since the start. */
const setUp = ({ isStored = true } = {}) => {
  const clock = new VirtualClock();
  const startMs = clock.wallMs();
  const world = {
    hasPod: true,
    status: { state: 'Open', openedAt: timeText(startMs) } as object,
    writes: [] as IncidentPlot[],
  };
  const metadata = { name: 'leak', namespace: 'shop', uid: 'i-1' };
  const state = {
    incidents: () => [{ metadata, spec: incident.spec, status: world.status } as Incident],
    actions: () => [],
    pod: () => (world.hasPod ? {} : undefined),
  } as unknown as ClusterState;
  const query = async (asked: SeriesQuery) => {
    const values = timesOf(asked).map((ms) => (ms < startMs ? null : (ms - startMs) / 1_000));
    const line = { quantity: 'memory', podUid: 'u-1', container: 'app', values };
    return { series: { ...asked, lines: world.hasPod ? [line] : [] } };
  };
  const send = async ({ body }: { readonly body?: unknown }) => {
    const { plot } = Object(body).status;
    world.writes.push(plot);
    if (isStored) world.status = { ...world.status, plot };
    return { kind: 'ok' } as ApiReply;
  };
  const lead = () => {
    const analysis = { query } as unknown as Analysis;
    const plots = new IncidentPlots({ clock, state, analysis, cluster: { send } });
    return async (seconds: number): Promise<void> => {
      for (let second = 0; second < seconds; second++) {
        await Promise.all(plots.tasks().map(({ run }) => run()));
        await clock.advance(1_000);
      }
    };
  };
  const close = (agoMs = 0): void => {
    world.status = {
      ...world.status,
      state: 'Resolved',
      closedAt: timeText(clock.wallMs() - agoMs),
    };
  };
  const last = () => decodePlot(world.writes.at(-1) as IncidentPlot);
  const peak = () => Math.max(...(last().lines[0]?.values ?? []).map(Number));
  return { world, lead, close, last, peak, startMs };
};

it.each([true, false])(
  'writes rarely while nothing happens (the CRD has the field: %s)',
  async (isStored) => {
    const { world, lead, last, startMs } = setUp({ isStored });
    await lead()(3_700);
    expect(world.writes.length).toBeLessThanOrEqual(7);
    expect(last().points).toBeLessThanOrEqual(PLOT_LIMITS.points);
    expect([last().fromMs <= startMs, endOf(last()) > startMs + 3_000_000]).toEqual([true, true]);
  },
);

it('keeps the last samples of a deleted pod, also for the next leader, and stops when it is complete', async () => {
  const { world, lead, close, peak } = setUp();
  const run = lead();
  await run(60);
  world.hasPod = false;
  await run(5);
  expect([world.writes.length, peak()]).toEqual([2, 58]);
  const next = lead();
  close();
  await next(40);
  expect(peak()).toBeGreaterThan(55);
  const { length } = world.writes;
  await next(1_000);
  expect(world.writes).toHaveLength(length);
});

it('leaves an Incident alone that closed long ago, as after an upgrade', async () => {
  const { world, lead, close } = setUp();
  close(3_600_000);
  await lead()(30);
  expect(world.writes).toEqual([]);
});
