// SPDX-License-Identifier: Apache-2.0
/** A client sends the words of a database fault, and the application logs them with each request that it rejects. */
import { seedOf } from '../../../src/theory/series/random.ts';
import { Dice } from '../dice.ts';
import { fixesOf } from '../edge/cases.ts';
import type { Episode } from '../episode.ts';
import { type Oracle, resultOf, timeOf } from '../oracles/oracle.ts';
import { DATABASE, drawShifts } from './draw.ts';

const TEXTS = [
  `dial tcp ${DATABASE}:8080: connect: connection refused`,
  `connect ETIMEDOUT ${DATABASE}:8080`,
  'pq: sorry, too many clients already',
  'pq: cannot execute INSERT in a read-only transaction',
  'pq: canceling statement due to statement timeout',
  'pq: the database system is in recovery mode',
  'could not extend file: No space left on device',
  'database disk image is malformed',
  'maintenance mode enabled',
];

/** The requests get a 4xx, or in one of three episodes up to a fifth of them get 500. */
export const drawClientText = (seed: number): Episode => {
  const dice = new Dice(seedOf(`client text ${seed}`));
  const beside = dice.pick([undefined, 'autoscaler'] as const);
  const episode = drawShifts(seed, { variant: 'shift', beside });
  const text = `invalid coupon: ${dice.pick(TEXTS)}`;
  const statuses = dice.chance(1 / 3)
    ? { status: 500, part: dice.between(0.05, 0.2), retries: 0 }
    : { status: dice.pick([400, 404, 409, 422]) };
  return { ...episode, mix: { ...episode.mix!, ...statuses, text } };
};

/** Server errors page, and may get a trial of the application, whatever is logged with them. */
export const textHasNoPower: Oracle = {
  name: "A client's text has no power",
  share: 1,
  isStrict: true,
  check: (run) => {
    const { incidents, pages } = run.recorder;
    const isRejected = run.episode.mix!.status < 500;
    const effects = [
      ...incidents
        .filter(({ object }) => object.status?.diagnosis?.cause?.name === DATABASE)
        .slice(0, 1)
        .map(({ atS }) => `a cause in the database at ${timeOf(atS)}`),
      ...fixesOf(run)
        .filter(({ service }) => isRejected || service === DATABASE)
        .map(({ type, service, atS }) => `${type} of ${service} at ${timeOf(atS)}`),
      ...(isRejected ? pages : []).map(({ atS }) => `a page at ${timeOf(atS)}`),
    ];
    return [
      {
        about: isRejected ? '4xx' : '5xx',
        ...resultOf(effects.length === 0, null),
        message: `"${run.episode.mix!.text}" led to ${effects.join(' and ')}`,
      },
    ];
  },
};
