// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into an episode in which Flux or Argo CD deploys, and one service has up to three bad releases in a row. */
import { seedOf } from '../../src/theory/series/random.ts';
import { Dice } from './dice.ts';
import { drawStateless } from './draw.ts';
import type { Episode, Event } from './episode.ts';
import { gitFix, gitNoise } from './events/commits.ts';

const FIRST_RELEASE_S = 330;
/** The team's own fix of a release that was not rolled back would only get in the way. */
const NEVER_S = 86_400;

/** It has the services of the short episode with the same seed. */
export const drawGitOps = (seed: number): Episode => {
  const dice = new Dice(seedOf(`gitops ${seed}`));
  const drawn = drawStateless(seed);
  const observed = drawn.services.filter(({ telemetry }) => telemetry !== 'none');
  const { name: service } = dice.pick(observed.length > 0 ? observed : drawn.services);
  const events: Event[] = [];
  const add = (kind: string, variant: string, atS: number, more?: Partial<Event>): void => {
    events.push({ kind, variant, service, atS, forS: 0, size: 0, ...more });
  };
  const release = (atS: number): void => {
    const variant = dice.pick(['errors', 'errors', 'crash', 'missing-image']);
    add('bad-release', variant, atS, { size: 1, forS: NEVER_S });
  };
  let atS = FIRST_RELEASE_S;
  release(atS);
  for (let left = dice.pick([1, 1, 2, 2, 3]); left > 0; left -= 1) {
    const lastsS = dice.whole(150, 600);
    for (const share of [0.3, 0.6, 0.9].filter(() => dice.chance(0.6)))
      add(gitNoise.name, dice.pick(gitNoise.variants), atS + Math.round(share * lastsS));
    atS += lastsS;
    // A revert returns to the commit before, which is sound only after a single bad one.
    const isSingle = events.filter(({ kind }) => kind === 'bad-release').length === 1;
    const fixes = gitFix.variants.filter((each) => isSingle || each !== 'revert');
    if (left === 1) add(gitFix.name, dice.pick(fixes), atS);
    else if (isSingle && dice.chance(0.5)) {
      add(gitFix.name, 'revert', atS);
      atS += dice.whole(60, 300);
      add('git-again', '', atS);
    } else release(atS);
  }
  if (dice.chance(0.2))
    add('operator-restart', 'with-baselines', dice.whole(FIRST_RELEASE_S + 120, atS), { forS: 15 });
  const gitops = {
    tool: dice.pick(['flux', 'flux', 'flux-oci', 'flux-old', 'argo', 'argo'] as const),
    intervalS: dice.pick([30, 60, 120]),
  };
  events.sort((one, other) => one.atS - other.atS);
  return { ...drawn, gitops, events, mode: 'Auto', seconds: atS + 300 };
};
