// SPDX-License-Identifier: Apache-2.0
/** Throttling that only metrics-server shows, the oracles of the suite, and the console's plot. */
import { expect, it } from 'vitest';
import { trialPlots } from '../../../src/console/views/trial-plots.ts';
import { IS_LONG } from '../../length.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { drawEpisode } from '../../soak/draw.ts';
import { trialEpisode } from '../../soak/draw-trial.ts';
import { shortage } from '../../soak/events/trials.ts';
import { examine, failuresOf } from '../../soak/examine.ts';
import { harmlessTrials, healedByTrial, uselessTrials } from '../../soak/oracles/trials.ts';
import type { PlayOptions } from '../../soak/play.ts';

const play = (variant: string, replicas = 2, options?: PlayOptions) => {
  const episode = trialEpisode(3, shortage, variant);
  const services = [
    { ...episode.services.at(-1)!, telemetry: 'traces', replicas, rps: 1 } as const,
  ];
  return examine({ ...episode, services, events: [{ ...episode.events[0]!, forS: 900 }] }, options);
};

it('raises a CPU limit that is too low, and plots the trial', async () => {
  const run = await play('cpu');
  expect(failuresOf(run)).toEqual([]);
  expect(healedByTrial.check(run)).toMatchObject([{ result: 'passed' }]);
  expect(run.recorder.incidents.at(-1)?.object.status?.diagnosis?.cause?.kind).toBe('Cpu');
  const [plot] = trialPlots([run.recorder.records.at(-1)!.object]);
  expect(plot?.windows).toMatchObject([{ result: 'Effective' }]);
  expect(
    plot?.series.map(({ values }) => Math.round(values.findLast((each) => each !== null)!)),
  ).toEqual([1, 0]);

  run.world.cluster.podsOf(run.episode.services[0]!.name)[0]!.limits = { cpu: '100m' };
  expect(healedByTrial.check(run)).toMatchObject([{ result: 'failed' }]);
});

it('raises it for bursts whose mean stays below the limit', async () => {
  const run = await play('cpu', 2, {
    watch: ({ services }) => {
      for (const live of services.values()) live.millicores &&= 0.6 * live.spec.limitMillicores!;
    },
  });
  expect(healedByTrial.check(run)).toMatchObject([{ result: 'passed' }]);
});

it('sets it back for a program that uses whatever it gets', async () => {
  const run = await play('spin', 1);
  const results = () =>
    [uselessTrials, harmlessTrials].flatMap(({ check }) => check(run)).map(({ result }) => result);
  expect(results()).toEqual(['passed', 'passed']);
  expect(run.recorder.actions.map(({ type }) => type)).toEqual(['raiseLimit']);

  const second: Json = structuredClone(run.recorder.records.at(-1));
  second.object.metadata.uid = 'second';
  second.object.status.trial.verdict = 'Better';
  run.recorder.records.push(second);
  expect(results()).toEqual(['passed', 'failed', 'failed']);
});

it.runIf(IS_LONG)('offers no more memory for a leak beside an older symptom', async () => {
  const { recorder } = await examine({ ...drawEpisode(41000222), seconds: 900 });
  expect(recorder.records.filter(({ object }) => object.spec.raisedLimit)).toEqual([]);
});
