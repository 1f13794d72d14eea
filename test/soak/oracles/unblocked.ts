// SPDX-License-Identifier: Apache-2.0
import { type Oracle, type Run, timeOf } from './oracle.ts';
import { historiesOf } from './problems.ts';

/** Trouble that is older than this is the cluster's ordinary state. */
const RECENT_S = 1_200;

const hasRecentTrouble = ({ schedule, world }: Run, service: string, nowS: number): boolean => {
  const isRecent = (second: number): boolean => second <= nowS && nowS - second <= RECENT_S;
  return (
    schedule.some(
      ({ changes, atS, forS, kind }) =>
        changes !== 'memory' &&
        changes !== 'sight' &&
        changes !== 'batch' &&
        (isRecent(atS) ||
          isRecent(atS + forS) ||
          (!kind.endsWith('-for-hours') && atS <= nowS && nowS <= atS + forS)),
    ) || world.kills.some(({ pod, atS }) => isRecent(atS) && !pod.startsWith(`${service}-`))
  );
};

/** A storm is declared only while something other than the workload's own kills has recently gone wrong. */
export const unblocked: Oracle = {
  name: 'No false storm',
  share: 1,
  check: (run) =>
    historiesOf(run)
      .filter(({ isLeak }) => isLeak && run.episode.mode !== 'DryRun')
      .map(({ name, service, versions }) => {
        const isFalse = versions.find(
          ({ atS, object }) =>
            object.status?.reason === 'StormActive' && !hasRecentTrouble(run, service, atS),
        );
        return {
          about: 'leak',
          result: isFalse === undefined ? 'passed' : 'failed',
          message: `the Incident ${name} is refused for a storm at ${timeOf(isFalse?.atS ?? 0)}, when there is none`,
        };
      }),
};
