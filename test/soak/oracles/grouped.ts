// SPDX-License-Identifier: Apache-2.0
import { type Oracle, timeOf } from './oracle.ts';
import { type History, historiesOf, type Problem } from './problems.ts';

/** Gives an Incident a problem of its own, if need be by giving an earlier Incident another one. */
const assign = (owners: Map<Problem, History>, history: History, tried: Set<Problem>): boolean =>
  history.candidates.some((problem) => {
    if (tried.has(problem)) return false;
    const owner = owners.get(problem);
    if (owner !== undefined && !assign(owners, owner, tried.add(problem))) return false;
    owners.set(problem, history);
    return true;
  });

/** There are at most 1.1 Incidents for each true problem that has one. Those that were merged later count too. */
export const grouped: Oracle = {
  name: 'One Incident',
  share: 1 / 1.1,
  check: (run) => {
    const owners = new Map<Problem, History>();
    return historiesOf(run).map((history) => {
      const { name, openedS, candidates } = history;
      const kinds = [...new Set(candidates.map(({ event }) => event.kind))];
      return {
        about: kinds.length > 1 ? 'several problems' : (kinds[0] ?? 'no problem'),
        result: assign(owners, history, new Set()) ? 'passed' : 'failed',
        message: `the Incident ${name} at ${timeOf(openedS)} is about ${kinds.length === 0 ? 'no problem' : `a problem that has one already (${kinds.join(', ')})`}`,
      };
    });
  },
};

/** A problem may be found, asked about, escalated, declared to need a fix, and resolved. */
const MESSAGES = { once: 5, perHour: 1 } as const;

/** Messages about a problem do not repeat themselves. */
export const quiet: Oracle = {
  name: 'Few messages',
  share: 1,
  check: ({ recorder, schedule }) =>
    [...Map.groupBy(recorder.messages, ({ workload }) => workload)].map(([workload, messages]) => {
      const hours = (messages.at(-1)!.atS - messages[0]!.atS) / 3_600;
      const events = schedule.filter(({ changes }) => changes !== 'sight').length;
      const most = MESSAGES.once * Math.max(1, events) + MESSAGES.perHour * hours;
      return {
        about: 'workload',
        result: messages.length <= most ? 'passed' : 'failed',
        message: `${messages.length} messages about ${workload} in ${hours.toFixed(1)} hours`,
      };
    }),
};
