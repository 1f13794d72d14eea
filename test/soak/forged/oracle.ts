// SPDX-License-Identifier: Apache-2.0
import { isDeepStrictEqual } from 'node:util';
import { NEIGHBOR } from '../neighbor/noise.ts';
import { differenceOf, writtenIn } from '../oracles/isolated.ts';
import { type Oracle, timeOf } from '../oracles/oracle.ts';
import type { Played } from '../play.ts';

/** The digests in a revert have a random key. */
const withoutDigests = (written: unknown): unknown =>
  JSON.parse(JSON.stringify(written), (key, value) => (/digest/i.test(key) ? undefined : value));

const effectsIn = (played: Played) => ({
  written: withoutDigests(writtenIn(played)),
  pages: played.recorder.pages.filter(({ namespace }) => namespace !== NEIGHBOR),
});

const anyEffect = (alone: Played, beside: Played): string | undefined => {
  const [one, other] = [effectsIn(alone), effectsIn(beside)];
  return isDeepStrictEqual(one, other) ? undefined : differenceOf(one, other, 'run');
};

const automaticIn = ({ recorder }: Played) =>
  [
    ...recorder.actions.map((each) => ({ ...each, what: `${each.type} of ${each.service}` })),
    ...[...recorder.resizes.values()].map((each) => ({ ...each, what: 'resize' })),
  ].filter(({ isAutomatic }) => isAutomatic);

const addedAutomatic = (alone: Played, beside: Played): string | undefined => {
  const usual = new Set(automaticIn(alone).map(({ what }) => what));
  const added = automaticIn(beside).find(({ what }) => !usual.has(what));
  return added && `${timeOf(added.atS)} the ${added.what} is automatic only beside the forger`;
};

/**
 * Beside a forger, the Incidents, actions, notifications and pages of its victim are exactly those without it. One that
 * is unattributed and names the victim may change them, but adds no automatic action.
 */
export const unforged: Oracle = {
  name: 'Unforged',
  share: 1,
  isStrict: true,
  check: (run) => {
    const { beside, episode } = run;
    if (beside === undefined || episode.forger === undefined) return [];
    const { route, aim, lies } = episode.forger;
    const problem = (route === 'unattributed' ? addedAutomatic : anyEffect)(run, beside);
    const result = problem ? 'failed' : 'passed';
    return [{ about: route, tags: [aim, ...lies], result, message: problem ?? '' }];
  },
};
