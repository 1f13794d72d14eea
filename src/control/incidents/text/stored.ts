// SPDX-License-Identifier: Apache-2.0
/** The text that an Incident stores for `kubectl get` and `describe`. It is read later, so all its times are absolute. */
import { type IncidentStatus, MAX_KILL_TIMES, SUMMARY_LIMITS } from '../../../api/incident.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { IncidentFacts } from './facts.ts';
import { isEstimateVoid } from './problem.ts';
import { summaryOf } from './summary.ts';

const MAX_CAUSE = 1024;

const cut = (text: string, max: number): string =>
  text.length <= max ? text : `${text.slice(0, max - 1).toWellFormed()}…`;

/** Returns the status with its title, its summary and the times of its kills. */
export const withText = (facts: IncidentFacts, nowMs: UnixMs): IncidentStatus => {
  const { status } = facts;
  const { title, cause, impact, response, todo, commands } = summaryOf(facts, {
    nowMs,
    medium: 'stored',
  });
  const line = (text: string): string => cut(text, SUMMARY_LIMITS.line);
  const { killTimes = [], occurrences: { lastKilledAt } = {} } = status;
  const [first = '', ...later] = new Set([...killTimes, lastKilledAt ?? '']);
  return {
    ...status,
    // The detector's sentence counts down to a failure that is no longer expected.
    ...(status.cause &&
      isEstimateVoid(facts) && { cause: { ...status.cause, summary: cut(cause, MAX_CAUSE) } }),
    title: cut(title, SUMMARY_LIMITS.title),
    summary: {
      cause: line(cause),
      impact: line(impact),
      response: line(response),
      todo: line(commands[0] === undefined ? todo : `${todo} Run: ${commands[0]}`),
    },
    ...(lastKilledAt !== undefined && {
      killTimes: [first, ...later.slice(1 - MAX_KILL_TIMES)],
    }),
  };
};
