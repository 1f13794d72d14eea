// SPDX-License-Identifier: Apache-2.0
/** The lists of Incidents of the page and of `status`. */

import type { HealingAction } from '../../api/healing-action.ts';
import type { Reading } from '../../control/incidents/text/time.ts';
import type { ListedIncident } from '../model/parts.ts';
import { beganMs, endedMs, faultsOf } from './faults.ts';
import { byUrgency, incidentRow } from './incident-row.ts';
import type { AnyIncident } from './objects.ts';

interface ListFacts {
  readonly actionsOf: (incident: AnyIncident) => readonly HealingAction[];
  readonly reading: Reading;
}

export const listedIncident = (
  incident: AnyIncident,
  { actionsOf, reading }: ListFacts,
): ListedIncident => {
  const actions = actionsOf(incident);
  return {
    ...incidentRow(incident, actions, reading),
    durationMs: Math.max(0, Math.min(reading.nowMs, endedMs(incident)) - beganMs(incident)),
    related: [],
  };
};

/** One row for each cause, which is as urgent as the most urgent of its Incidents. */
export const faultRows = (
  incidents: readonly AnyIncident[],
  facts: ListFacts,
): readonly ListedIncident[] =>
  faultsOf(incidents)
    .map(([cause, ...others]) => {
      const own = listedIncident(cause, facts);
      const related = others.map((each) => listedIncident(each, facts)).sort(byUrgency);
      const [worst = own] = [own, ...related].sort(byUrgency);
      return { worst, row: { ...own, related, impactLevel: worst.impactLevel } };
    })
    .sort((a, b) => byUrgency(a.worst, b.worst))
    .map(({ row }) => row);

const ORDERS = new Map<string, (a: ListedIncident, b: ListedIncident) => number>([
  ['newest', (a, b) => b.openedMs - a.openedMs],
  ['longest', (a, b) => b.durationMs - a.durationMs],
]);

const textOf = ({
  namespace,
  name,
  workload,
  title,
  cause,
  state,
  impactLevel,
}: ListedIncident): string =>
  `${namespace}/${workload.name} ${name} ${title} ${cause} ${state.text} ${impactLevel}`.toLowerCase();

/** Keeps the causes of which one Incident has all words of the search. */
export const selectedRows = (
  rows: readonly ListedIncident[],
  { search, sort = '' }: { readonly search: string; readonly sort?: string | undefined },
): readonly ListedIncident[] => {
  const words = search.toLowerCase().split(/\s+/);
  return rows
    .filter((row) =>
      [row, ...row.related].map(textOf).some((text) => words.every((word) => text.includes(word))),
    )
    .sort(ORDERS.get(sort) ?? (() => 0));
};
