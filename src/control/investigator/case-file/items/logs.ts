// SPDX-License-Identifier: Apache-2.0
/** One lane for each log: what was read, the statuses over time, and the templates. */

import { counted } from '../../../../base/domain/text/format.ts';
import type { CaseFacts, ReadLog } from '../facts.ts';
import type { Lane } from '../shares.ts';
import { agoText, clockText, listed, shortened, timesText } from '../wording.ts';

/** What is left of a line that another log of the workload has shown. */
const REPEAT_CHARS = 90;

const summaryOf = ({ container, member, hasEnded, digest }: ReadLog, { nowMs }: CaseFacts) => {
  const { lines, span, otherTemplates, responses } = digest;
  const run = `${hasEnded ? 'ENDED run of container' : 'container'} ${container} of ${member.key}`;
  if (span === undefined) return `${run}: the log is empty`;
  const periods = responses.map(({ fromMs, counts }) => {
    const statuses = [...counts].map(([status, count]) => `${status} x${count}`);
    return `from ${clockText(fromMs, nowMs)} ${statuses.join(', ')}`;
  });
  return listed(
    [
      `${run}: read ${counted(lines, 'line')} from ${clockText(span.firstMs, nowMs)}, the last at ${agoText(span.lastMs, nowMs)}`,
      otherTemplates > 0 && `${counted(otherTemplates, 'template')} not shown`,
      periods.length > 0 && `Logged responses: ${periods.join('; ')}`,
    ],
    '. ',
  );
};

export const logLanes = (facts: CaseFacts): readonly Lane[] => {
  const ranksShown = new Map<string, number>();
  return facts.logs.map((log) => {
    const object = `Pod/${log.pod}`;
    const lines = log.digest.templates.map(({ text, trend, rank, ...times }) => {
      // The earlier copy must be at least as likely to fit.
      const key = `${log.member.key} ${text}`;
      const isRepeat = (ranksShown.get(key) ?? Infinity) <= rank;
      if (!isRepeat) ranksShown.set(key, rank);
      const shown = isRepeat ? shortened(text, REPEAT_CHARS) : text;
      return {
        object,
        rank,
        text: listed([timesText(times, facts.nowMs), trend?.toUpperCase(), shown], ' '),
      };
    });
    const summary = { object, text: summaryOf(log, facts), rank: -1 };
    return { kind: 'Log', weight: log.weight, lines: [summary, ...lines] };
  });
};
