// SPDX-License-Identifier: Apache-2.0
/** What happened in an Incident, in order: the kills, the requests, the decisions and the actions. */

import type { HealingAction } from '../../../api/healing-action.ts';
import { changeClause } from '../../../base/domain/diagnosis/change.ts';
import { ACTION_PHASES } from '../../../base/domain/reasons/status.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { deferralOf, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { actionText, appliedText } from './action.ts';
import type { IncidentFacts } from './facts.ts';
import { harmOnsetOf } from './harm.ts';
import { stateText } from './response.ts';
import { sentence, timesText } from './words.ts';

/** One event. */
export interface TimelineEntry {
  readonly atMs: UnixMs;
  readonly text: string;
}

/** An event that did not happen has no time. */
type Candidate = readonly [time: string | undefined, text: string, asLastKill?: string];

const ENDINGS: Readonly<Record<string, string | undefined>> = {
  Succeeded: 'helped',
  Failed: 'failed',
  Inconclusive: 'could not be verified',
  Undone: 'was undone',
  Blocked: 'was not carried out',
  Rejected: 'was not carried out',
  Expired: 'was not carried out',
};

const ofAction = (action: HealingAction, { status: incident }: IncidentFacts): Candidate[] => {
  const { metadata, status } = action;
  const { approval, admittedAt, actedAt, finishedAt, message } = status ?? {};
  const [phase, what] = [phaseOf(action), actionText(action)];
  // A creation time has whole seconds, and could come before the detection.
  const isEarly = Date.parse(metadata.creationTimestamp) < Date.parse(incident.openedAt);
  const createdAt = isEarly ? incident.openedAt : metadata.creationTimestamp;
  if (phase === 'Simulated')
    return [[finishedAt ?? createdAt, `DryRun: Homeostat would have ${appliedText(action)}`]];
  return [
    [approval && createdAt, `Homeostat requested approval of the ${what}`],
    [approval?.approver && admittedAt, `The ${what} was approved by ${approval?.approver}`],
    [actedAt, [`Homeostat started the ${what}`, deferralOf(action)].filter(Boolean).join(', and ')],
    [finishedAt, `The ${what} ${ENDINGS[phase] ?? 'ended'}: ${message || ACTION_PHASES[phase]}`],
  ];
};

const KILL = 'A container was OOM-killed';
const MORE = 'More OOM kills followed, the last at this time';

/** The Incident keeps only some times, so the last kill has the count. */
const ofKills = ({ status: { killTimes, occurrences } }: IncidentFacts): Candidate[] => {
  const { oomKills = 0, lastKilledAt } = occurrences ?? {};
  const total = oomKills > 1 ? ` (${timesText(oomKills)} in all)` : '';
  const earlier = (killTimes ?? []).filter((time) => time !== lastKilledAt);
  return [
    ...earlier.map((time): Candidate => [time, KILL, MORE]),
    [lastKilledAt, KILL + total, MORE + total],
  ];
};

/** Of many kills with nothing between them, the first and the last are enough. */
const shortened = (
  entries: readonly (TimelineEntry & { readonly asLastKill?: string | undefined })[],
): readonly TimelineEntry[] => {
  const isKill = (index: number): boolean => entries[index]?.asLastKill !== undefined;
  const isInner = (index: number): boolean => [index - 1, index, index + 1].every(isKill);
  return entries.flatMap(({ atMs, text, asLastKill = text }, index) => {
    if (isInner(index)) return [];
    return { atMs, text: isInner(index - 1) ? asLastKill : text };
  });
};

/** Lists the events, oldest first. */
export const timelineOf = (facts: IncidentFacts): readonly TimelineEntry[] => {
  const { spec, status, actions } = facts;
  const { openedAt, closedAt, diagnosis, timeline = [] } = status;
  const since =
    (diagnosis ? new Date(harmOnsetOf(facts)).toISOString() : status.platform?.since) ??
    ('since' in spec ? spec.since : undefined) ??
    openedAt;
  const candidates: readonly Candidate[] = [
    [Date.parse(since) < Date.parse(openedAt) ? since : undefined, 'The failure began'],
    [openedAt, 'Homeostat detected the problem'],
    ...ofKills(facts),
    ...actions.flatMap((each) => ofAction(each, facts)),
    [status.needsCodeFixSince, 'The problem came back after a fix by Homeostat'],
    [closedAt, stateText(status)],
  ];
  const entries = [
    ...(status.changes ?? []).flatMap(({ time, ...change }) =>
      time ? { atMs: Date.parse(time), text: `${changeClause(change)}.` } : [],
    ),
    ...timeline.map(({ time, values }) => ({ atMs: Date.parse(time), text: values })),
    ...candidates.flatMap(([time, text, asLastKill]) =>
      time
        ? {
            atMs: Date.parse(time),
            text: sentence(text),
            asLastKill: asLastKill && sentence(asLastKill),
          }
        : [],
    ),
  ];
  return shortened(entries.sort((a, b) => a.atMs - b.atMs));
};
