// SPDX-License-Identifier: Apache-2.0
/** The soak on fixed seeds, and on the shrunk episodes that once found a bug. */
import { describe, expect, it } from 'vitest';
import { IS_LONG } from '../../length.ts';
import { drawEpisode, drawStateless } from '../../soak/draw.ts';
import { withAdditions } from '../../soak/draw-additions.ts';
import { EVENT_KINDS } from '../../soak/events/index.ts';
import { examine, failuresOf } from '../../soak/examine.ts';
import { ORACLES } from '../../soak/oracles/index.ts';
import { savedEpisode, savedFiles, surprisesOf } from '../../soak/saved.ts';
import { labelOf, storyOf } from '../../soak/story.ts';
import { SUITES } from '../../soak/suites.ts';

const seeds = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
/** An episode takes a few seconds. */
const FIXED_SEEDS = [3, 4, 5];
const ABSOLUTE = ORACLES.filter(({ share }) => share === 1).map(({ name }) => name);

describe('the soak', () => {
  it('draws every kind of event at least 30 times in 1,000 episodes', () => {
    const drawn = Map.groupBy(
      seeds(1_000).flatMap((seed) => drawEpisode(seed).events),
      labelOf,
    );
    const all = EVENT_KINDS.flatMap(({ name: kind, variants }) =>
      variants.map((variant) => labelOf({ kind, variant })),
    );
    expect(all.filter((label) => (drawn.get(label)?.length ?? 0) < 30)).toEqual([]);
  });

  it('takes permissions from some episodes, and changes nothing else in them', () => {
    const drawn = seeds(50).map(drawEpisode);
    expect(new Set(drawn.map(({ permissions }) => permissions)).size).toBe(3);
    for (const { permissions: _, ...rest } of drawn)
      expect(rest).toEqual(withAdditions(drawStateless(rest.seed)));
  });

  it.each(FIXED_SEEDS)('passes seed %i', async (seed) => {
    const run = await examine(drawEpisode(seed));
    expect(
      failuresOf(run).filter(({ oracle }) => ABSOLUTE.includes(oracle)),
      storyOf(run),
    ).toEqual([]);
  });

  // For Needed this is a hard case, which does not fail a saved episode.
  it('does not roll back a canary whose start an ingress has hidden', async () => {
    const run = await examine(savedEpisode('long/flag-during-a-canary-behind-an-ingress.json'));
    expect(run.recorder.actions, storyOf(run)).toEqual([]);
  });

  it('undoes a scaling to zero that follows one which it has undone', async () => {
    const run = await examine(SUITES.changes(66200078));
    expect(failuresOf(run), storyOf(run)).toEqual([]);
  });

  it('does not ask to take back a sound revert when other faults began just before it', async () => {
    const run = await examine(SUITES.changes(1025797445));
    // The second action restores a Service, whose deletion is one of those faults. Another is wrongly blamed on catalog.
    const actions = run.recorder.actions.filter(({ service }) => service !== 'catalog');
    expect(
      actions.map(({ ends }) => ends.length),
      storyOf(run),
    ).toEqual([1, 1]);
  });

  it.runIf(IS_LONG)(
    'does not ask to undo a release whose pods started after the failure',
    async () => {
      const run = await examine(drawEpisode(66200145));
      const asked = [...run.recorder.requests.values()].filter(
        ({ object }) => 'rollback' in object.spec.action,
      );
      expect(asked, storyOf(run)).toEqual([]);
    },
  );

  // Hard cases too. The first pod is replaced before anything can tell a cache from a leak.
  it.each([
    { name: 'cache-fills-in-four-pods', most: 1 },
    ...(IS_LONG ? [{ name: 'cache-fills-after-a-leaking-release', most: 2 }] : []),
  ])('restarts at most $most of four healthy pods in $name', async ({ name, most }) => {
    const run = await examine(savedEpisode(`long/${name}.json`));
    const needless = run.recorder.actions.filter(({ ends }) => ends.length === 0);
    expect(needless.length, storyOf(run)).toBeLessThanOrEqual(most);
  });

  it.each(savedFiles(IS_LONG))('passes %s', async (file) => {
    const run = await examine(savedEpisode(file));
    expect(surprisesOf(file, failuresOf(run)), storyOf(run)).toEqual([]);
  });
});
