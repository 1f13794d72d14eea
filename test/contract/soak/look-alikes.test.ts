// SPDX-License-Identifier: Apache-2.0
// Episodes of `npm run soak -- --backends` in which probes, retries or an earlier exit make a fault look like another.
import { expect, it } from 'vitest';
import { ofLength } from '../../length.ts';
import {
  afterEarlyExits,
  backendEpisode,
  restartAfterEdit,
  stuckCallsEpisode,
  withPatientStart,
} from '../../soak/backends/draw.ts';
import { stuckStore } from '../../soak/backends/events.ts';
import { type Episode, START_MS } from '../../soak/episode.ts';
import { play } from '../../soak/play.ts';
import type { Recorder } from '../../soak/record.ts';

const diagnosesIn = ({ incidents }: Recorder) =>
  incidents.flatMap(({ object }) => object.status?.diagnosis ?? []);

const causesIn = (recorder: Recorder) => [
  ...new Set(diagnosesIn(recorder).map(({ cause }) => cause?.name)),
];

const withStore = (episode: Episode, startS: number): Episode => ({
  ...episode,
  services: episode.services.map((each) => (each.name === 'db' ? { ...each, startS } : each)),
});

it.each(ofLength([1, 4, 8], [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]))(
  "blames no earlier edit for the gap of a store's rollout, and calls nobody (seed %i)",
  async (seed) => {
    const episode = restartAfterEdit(seed, seed > 6 ? 'upgrade' : 'restart');
    const { recorder } = await play({ ...episode, seconds: episode.events[0]!.atS + 180 });
    const wrong = causesIn(recorder).filter((name) => name !== 'db');
    expect([wrong, recorder.pages, recorder.records]).toEqual([[], [], []]);
  },
);

it("explains the start of clients that all lost their containers in a store's restart", async () => {
  const episode = restartAfterEdit(4);
  const { recorder } = await play({
    ...episode,
    seconds: episode.events[0]!.atS + 160,
    events: episode.events.map((each) => ({ ...each, size: 2 })),
    services: episode.services.map((each) =>
      each.name === 'web' ? { ...each, probes: 'all' as const, startS: 55 } : each,
    ),
  });
  const wrong = causesIn(recorder).filter((name) => name !== 'db');
  expect([wrong, recorder.pages]).toEqual([[], []]);
});

it('pages for a restarted store that is not back after two minutes', async () => {
  const episode = withStore(restartAfterEdit(4), 170);
  const { atS } = episode.events[0]!;
  const { recorder } = await play({ ...episode, seconds: atS + 160 });
  expect(causesIn(recorder)).toEqual(['db']);
  expect(recorder.pages[0]!.atS - atS).toBeGreaterThanOrEqual(120);
});

it.each(ofLength([6], [5, 6, 7]))(
  'asks to restart a locked store whose client hangs under its startup probe (seed %i)',
  async (seed) => {
    const drawn = backendEpisode(seed, [stuckStore, 'locked', 'db']);
    const locked = { ...drawn.events[0]!, size: 1 };
    const episode = afterEarlyExits(withPatientStart({ ...drawn, events: [locked] }), 2);
    // The request must outlast the minutes in which no request reaches a pod.
    const { recorder } = await play({ ...episode, approverS: 100, seconds: locked.atS + 270 });
    expect(recorder.actions).toMatchObject([
      { type: 'restartWorkload', service: 'db', isAutomatic: false },
    ]);
    const onsetS = (Date.parse(diagnosesIn(recorder).at(-1)!.since) - START_MS) / 1_000;
    expect(Math.abs(onsetS - locked.atS)).toBeLessThanOrEqual(45);
  },
);

it.each(ofLength([1], [1, 3, 6, 7]))(
  'takes new logins for no overload, and restarts the pods whose calls hang (seed %i)',
  async (seed) => {
    const episode = stuckCallsEpisode(seed);
    const services = episode.services.map((each) =>
      each.name === 'web' ? { ...each, replicas: 2, strategy: 'default' as const, rps: 1.4 } : each,
    );
    const seconds = episode.events[0]!.atS + 300;
    const { recorder, truth } = await play({ ...episode, services, seconds });
    expect(diagnosesIn(recorder).map(({ cause }) => cause?.kind)).not.toContain('Surge');
    expect(recorder.actions).toMatchObject([{ service: 'web', isAutomatic: false }]);
    expect(truth!.isPresent(0, seconds - 1)).toBe(false);
  },
);
