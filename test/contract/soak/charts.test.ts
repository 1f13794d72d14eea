// SPDX-License-Identifier: Apache-2.0
// Episodes of `npm run soak -- --charts`, in which requests fail during the upgrade.
import { expect, it } from 'vitest';
import { drawCharts } from '../../soak/draw-deploys.ts';
import { play } from '../../soak/play.ts';

it.each([
  ['failing-image', 1, [true]],
  ['waiting-image', 2, []],
  ['stuck-image', 3, [true]],
  ['slow-image', 4, []],
])('with %s, makes only requests that help', async (variant, seed, helps) => {
  const episode = drawCharts(seed);
  expect(episode.events).toMatchObject([{ variant }]);
  const { recorder } = await play({ ...episode, seconds: episode.events[0]!.atS + 200 });
  expect([...recorder.requests.values()].map((each) => each.helps)).toEqual(helps);
  expect(recorder.actions.filter(({ isAutomatic }) => isAutomatic)).toEqual([]);
});
