// SPDX-License-Identifier: Apache-2.0
/** How likely trouble passes along each call, by what the traces show of that call. */
import type { Party } from '../../domain/disturbance.ts';
import type { ShiftedSignal } from '../../knowledge/flows/signals.ts';
import type { Links } from '../../theory/inference/network.ts';
import { CHANCE, type Finding, weightOf } from './finding.ts';
import { fitOfDelay, fitOfTimeout, longestDelayMs } from './fit.ts';
import type { Situation } from './situation.ts';

const excessOf = ({ value, usualValue }: ShiftedSignal): number => value - usualValue;

/** What has changed at the two ends of a call. */
interface Ends {
  readonly callee: Party;
  /** Of the caller. */
  readonly shifts: readonly ShiftedSignal[];
  readonly ofCaller: readonly Finding[];
  readonly ofCallee: readonly Finding[];
}

const timeChance = ({ callee, shifts, ofCaller, ofCallee }: Ends): number => {
  const wholeMs = longestDelayMs(ofCaller.filter(({ caller }) => caller === undefined));
  const waits = shifts.filter((each) => each.measure === 'wait' && each.callee === callee);
  if (waits.length > 0) return CHANCE.usual * fitOfDelay(Math.max(...waits.map(excessOf)), wholeMs);
  // Traces show the delay, and none of it in this call.
  if (shifts.some(({ measure }) => measure === 'latency')) return 0;
  return Math.max(CHANCE.sometimes, CHANCE.usual * fitOfDelay(longestDelayMs(ofCallee), wholeMs));
};

const failureChance = ({ callee, shifts, ofCallee }: Ends): number => {
  if (shifts.some((each) => each.measure === 'failedCalls' && each.callee === callee))
    return CHANCE.usual;
  // A wrong answer need not be marked as a failure; but where failures are marked, most are.
  if (shifts.some(({ measure }) => measure === 'errors')) return CHANCE.hardly;
  return ofCallee.some(({ family }) => family === 'failing') ? CHANCE.usual : CHANCE.often;
};

/** Who waits too long fails. Where no failure is seen, that takes a long wait. */
const timeoutChance = ({ ofCaller }: Ends, ofWaiting: number): number => {
  if (ofWaiting <= CHANCE.sometimes) return 0;
  const fails = ofCaller.some(({ family }) => family === 'failing' || family === 'regression');
  return fails ? ofWaiting : ofWaiting * fitOfTimeout(longestDelayMs(ofCaller));
};

/** Gives the links of the network, with chances in the order of the channels. */
export const linksOf = ({ calls, shifts, findings }: Situation): Links<Party> => {
  const shiftsAt = Map.groupBy(
    shifts.filter((each) => weightOf(each) > 0),
    ({ party }): Party => party,
  );
  const findingsAt = Map.groupBy(
    findings.filter((each) => weightOf(each) > 0),
    ({ at }) => at,
  );
  const links = new Map<Party, Map<Party, readonly number[]>>();
  for (const [caller, callees] of calls) {
    const own = { shifts: shiftsAt.get(caller) ?? [], ofCaller: findingsAt.get(caller) ?? [] };
    for (const callee of callees) {
      const ends = { ...own, callee, ofCallee: findingsAt.get(callee) ?? [] };
      const time = timeChance(ends);
      const outcome = Math.max(timeoutChance(ends, time), failureChance(ends));
      links.set(callee, (links.get(callee) ?? new Map()).set(caller, [time, outcome]));
    }
  }
  return links;
};
