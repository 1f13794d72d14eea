// SPDX-License-Identifier: Apache-2.0
/** The text about an Incident of the platform. */

import { objectText, PLATFORM_TITLES, someOf } from '../../../base/domain/evidence/platform.ts';
import { counted } from '../../../base/domain/text/format.ts';
import { causingObject, type IncidentFacts } from './facts.ts';
import { periodOf } from './harm.ts';
import type { Reading } from './time.ts';
import { sentence, sentences } from './words.ts';

/** Returns the lines that differ from those about a workload; `undefined`: it is about one. */
export const platformLines = (facts: IncidentFacts, reading: Reading) => {
  const {
    spec,
    status: { platform, state },
  } = facts;
  if (platform === undefined) return undefined;
  const { kind, name } = spec.subject.workload;
  const [, title = 'Fault of'] =
    Object.entries(PLATFORM_TITLES).find(([each]) => each === platform.reason) ?? [];
  const { victimCount, workloads, impact, advice, commands } = platform;
  const names = workloads.filter(({ role }) => role !== 'Backend').map(objectText);
  const { period } = periodOf(facts, reading, Date.parse(platform.since));
  const isOver = state === 'Resolved';
  return {
    title: `${title} ${kind} ${name}`,
    impact: sentences(
      isOver ? `it lasted ${period}` : `${impact}, ${period}`,
      victimCount > 0 &&
        `Affected: ${names.length > 0 ? someOf(names, victimCount) : counted(victimCount, 'workload')}`,
    ),
    ...(!isOver && {
      response: 'Nothing: Homeostat only reports this fault.',
      todo: sentence(advice),
      commands,
    }),
  };
};

export const victimTitle = ({ status }: IncidentFacts): string | undefined => {
  const cause = causingObject(status);
  return cause && `${status.outage?.workload} is affected by ${cause.kind} ${cause.name}`;
};
