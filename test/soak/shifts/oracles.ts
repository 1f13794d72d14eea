// SPDX-License-Identifier: Apache-2.0
/** The oracles of episodes in which the mix of statuses changes. */
import { fixesOf } from '../edge/cases.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from '../oracles/oracle.ts';
import { mixEventOf } from './events.ts';

const REPORTED_S = 180;

const factsOf = (run: Run) => {
  const { episode, recorder } = run;
  const main = mixEventOf(episode)!;
  const other = episode.events.find((each) => each !== main);
  const { proxy = 'traefik', telemetry, isUntrusted } = episode.edge!;
  const source = telemetry === 'prometheus' ? (isUntrusted ? 'pods' : proxy) : 'spans';
  const calls = [
    ...recorder.pages.map(({ atS }) => `a page at ${timeOf(atS)}`),
    ...fixesOf(run).map(({ type, atS }) => `${type} at ${timeOf(atS)}`),
  ];
  const check = (isMet: boolean, complaint: string): Check => ({
    about: main.variant,
    tags: [`from ${source}`, ...(other ? [`with ${other.variant || 'an HPA'}`] : [])],
    ...resultOf(isMet, null),
    message: `the ${main.variant} at ${timeOf(main.atS)} ${complaint}`,
  });
  const isShift = main.variant === 'shift';
  return { main, calls, check, isShift, hasChange: other?.kind === 'meanwhile' };
};

const oracle = (
  name: string,
  share: number,
  check: (facts: ReturnType<typeof factsOf>, run: Run) => Check | false,
): Oracle => ({ name, share, check: (run) => [check(factsOf(run), run) || []].flat() });

export const SHIFT_ORACLES: readonly Oracle[] = [
  {
    ...oracle(
      'No page or fix without a change',
      1,
      ({ hasChange, calls, check }) =>
        !hasChange && check(calls.length === 0, `got ${calls.join(' and ')}`),
    ),
    isStrict: true,
  },
  {
    ...oracle('Shifts never act alone', 1, ({ hasChange, check }, run) => {
      const automatic = fixesOf(run).filter(({ isAutomatic }) => isAutomatic);
      return hasChange && check(automatic.length === 0, `got an automatic ${automatic[0]?.type}`);
    }),
    isStrict: true,
  },
  oracle('No false warning', 0.95, ({ isShift, check }, { recorder: { incidents } }) => {
    const opened = timeOf(incidents[0]?.atS ?? 0);
    return !isShift && check(incidents.length === 0, `opened an Incident at ${opened}`);
  }),
  oracle('Shift reported in three minutes', 0.9, ({ isShift, main, check }, { recorder }) => {
    const first = recorder.incidents.find(
      ({ atS, object }) => atS >= main.atS && object.status?.outage,
    );
    const afterS = (first?.atS ?? Infinity) - main.atS;
    const complaint = first ? `was reported after ${afterS} s` : 'was not reported';
    return isShift && { ...check(afterS <= REPORTED_S, complaint), ...(first && { afterS }) };
  }),
  oracle(
    'Shift after a change attended',
    0.9,
    ({ hasChange, calls, check }) =>
      hasChange && check(calls.length > 0, 'followed a change, but got no page and no request'),
  ),
];
