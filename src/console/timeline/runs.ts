// SPDX-License-Identifier: Apache-2.0
import { humanDuration } from '../../base/domain/text/duration.ts';
import { cronFacts, runOf } from '../../kubernetes/objects/run-facts.ts';
import type { Activity, WhyFacts } from './activity.ts';

export const runsNow = ({ workload, jobs = [], nowMs }: WhyFacts): string => {
  const { schedule, timeZone, isSuspended, succeededMs } = cronFacts(workload);
  if (schedule === '') return `State of the Job: ${runOf(workload).state}`;
  const active = jobs.filter((each) => runOf(each).state === 'Active').length;
  const last =
    succeededMs === 0 ? 'no success yet' : `last success ${humanDuration(nowMs - succeededMs)} ago`;
  return `Schedule ${schedule}${timeZone && ` in ${timeZone}`}${isSuspended ? ', suspended' : ''}; ${active} active; ${last}`;
};

/** Lists the Jobs that Kubernetes has kept. */
export const runs = ({ jobs = [] }: WhyFacts): readonly Activity[] =>
  jobs.map(runOf).map(({ name, state, startMs, endMs, failure }) => ({
    atMs: endMs || startMs,
    who: 'Job',
    did:
      endMs === 0
        ? `${name} was created`
        : `${name} ${state.toLowerCase()} after ${humanDuration(endMs - startMs)}`,
    because: failure ? `${failure.reason}: ${failure.message}` : '',
    mark: failure ? 'bad' : 'plain',
    see: `job/${name}`,
  }));
