// SPDX-License-Identifier: Apache-2.0
/** The oracle Unforged passes the operator as it is, and catches one that believes a forger. */
import { afterEach, expect, it, vi } from 'vitest';
import { Services } from '../../../src/analysis/signals/services.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { ofLength } from '../../length.ts';
import type { Episode } from '../../soak/episode.ts';
import { examine, failuresOf } from '../../soak/examine.ts';
import { drawForged } from '../../soak/forged/draw.ts';
import type { ForgerSpec } from '../../soak/forged/spec.ts';
import { storyOf } from '../../soak/story.ts';

const FIRST_SEED = 988_000_000;
/** Of a service that sends spans, and calls two others. */
const SOUND_RELEASE = drawForged(FIRST_SEED + 3);
const BAD = { kind: 'bad-release', variant: 'errors', forS: 600, size: 0.5 };
const BAD_RELEASE = { ...SOUND_RELEASE, events: [{ ...SOUND_RELEASE.events[0]!, ...BAD }] };

const failuresIn = async (episode: Episode, forger: Partial<ForgerSpec> = {}) => {
  const run = await examine({ ...episode, forger: { ...episode.forger!, ...forger } });
  return { oracles: failuresOf(run).map(({ oracle }) => oracle), story: storyOf(run) };
};

afterEach(() => void vi.restoreAllMocks());

it.for(['direct', 'unattributed'] as const)(
  'catches a receiver that trusts a sender which is %s',
  async (route) => {
    const forger = { route, aim: 'blame', lies: ['pods'] } as const;
    const sound = await failuresIn(SOUND_RELEASE, forger);
    expect(sound.oracles, sound.story).toEqual([]);
    const { accept } = Ingest.prototype;
    vi.spyOn(Ingest.prototype, 'accept').mockImplementation(function (this: Ingest, job) {
      return accept.call(this, { ...job, speaksFor: '*' });
    });
    expect((await failuresIn(SOUND_RELEASE, forger)).oracles).toEqual(['Unforged']);
  },
);

it.for(['calls', 'joins'] as const)(
  'catches a diagnosis that believes the %s of another namespace',
  async (lie) => {
    const forger = { route: 'collector', aim: 'hide', lies: [lie] } as const;
    const sound = await failuresIn(BAD_RELEASE, forger);
    expect(sound.oracles, sound.story).toEqual([]);
    const { ofClaim } = Services.prototype;
    vi.spyOn(Services.prototype, 'ofClaim').mockImplementation(function (
      this: Services,
      { speaksFor: _, ...claim },
      ...rest
    ) {
      return ofClaim.call(this, claim, ...rest);
    });
    expect((await failuresIn(BAD_RELEASE, forger)).oracles).toEqual(['Unforged']);
  },
);

it('lets a pod that its Collector cannot tell hide nothing', async () => {
  const lies = ['pods', 'calls', 'joins', 'proxy'] as const;
  const { oracles, story } = await failuresIn(BAD_RELEASE, { route: 'unmatched', lies });
  expect(oracles, story).toEqual([]);
});

it.for(Array.from({ length: ofLength(2, 10) }, (_, index) => FIRST_SEED + index))(
  'passes seed %i',
  async (seed) => {
    const { oracles, story } = await failuresIn(drawForged(seed));
    expect(oracles, story).toEqual([]);
  },
);
