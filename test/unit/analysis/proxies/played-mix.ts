// SPDX-License-Identifier: Apache-2.0
import { Responses } from '../../../../src/analysis/requests/responses/responses.ts';
import { ShiftWatch } from '../../../../src/analysis/requests/responses/shift-watch.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import { arrivalsOf, type Mix, statusesOf } from '../../../soak/shifts/mix.ts';

export const START_MS = 1e12;

export interface Play {
  readonly mix: Mix;
  readonly isOn: (second: number) => boolean;
  readonly seconds: number;
  readonly rps: (second: number) => number;
  /** 1: spans. */
  readonly scrapeS: number;
  /** The pods that report, one after the other. */
  readonly senders?: number;
  /** Requests arrive at fixed intervals. */
  readonly isRegular?: boolean;
}

/** Plays responses to the detector alone. `shifts` has what it reported after each second. */
export const playMix = (seed: number, play: Play) => {
  const { mix, isOn, seconds, rps, scrapeS, senders = 1, isRegular } = play;
  const [random, responses, watch] = [new Random(seed), new Responses(), new ShiftWatch()];
  const pending = Array.from({ length: senders }, () => ({
    phase: Math.floor(random.between(0, scrapeS)),
    counts: new Map([[200, 0]]),
  }));
  const count = (status: number): void => {
    const { counts } = pending[Math.floor(random.between(0, senders))]!;
    counts.set(status, (counts.get(status) ?? 0) + 1);
  };
  const send = (second: number): void => {
    const rate = rps(second);
    const regular = Math.floor((second + 1) * rate) - Math.floor(second * rate);
    for (let left = isRegular ? regular : arrivalsOf(rate, random); left > 0; left -= 1)
      statusesOf(mix, isOn(second), random).forEach(count);
    if (isOn(second))
      for (let left = arrivalsOf(mix.onTop * rps(0), random); left > 0; left -= 1)
        count(mix.status);
  };
  const shifts = Array.from({ length: seconds }, (_, second) => {
    send(second);
    const toMs = START_MS + 1_000 * (second + 1);
    const fromMs = scrapeS === 1 ? toMs : toMs - 1_000 * scrapeS;
    for (const { counts } of pending.filter(({ phase }) => second % scrapeS === phase))
      for (const [status, each] of counts) {
        if (second >= scrapeS) responses.add({ status, count: each, fromMs, toMs });
        counts.set(status, 0);
      }
    return watch.assess(responses, toMs);
  });
  return { responses, shifts };
};
