// SPDX-License-Identifier: Apache-2.0
/** The section of `status` about open Incidents. */
import { worstImpactFirst } from '../base/domain/impact-level.ts';
import { PARSERS } from '../console/views/objects.ts';
import { impactLevelOf } from '../control/incidents/impact-level.ts';
import { factsOf } from '../control/incidents/text/facts.ts';
import { summaryOf } from '../control/incidents/text/summary.ts';
import type { KubeObject } from '../kubernetes/client/resource.ts';
import { textAt } from '../kubernetes/objects/raw-json.ts';
import type { Page } from './page.ts';
import type { Asked } from './subcommand.ts';
import { printSummary } from './summary.ts';

const MARGIN = 10;
/** With more Incidents, each gets one line. */
const MAX_IN_FULL = 10;

interface Listed {
  readonly open: readonly KubeObject[];
  readonly actions: readonly KubeObject[];
  readonly isWide: boolean;
}

/** Prints each Incident with its title and its four lines, the worst impact first. */
export const printOpenIncidents = (
  page: Page,
  { open, actions, isWide }: Listed,
  { program, now }: Pick<Asked, 'program' | 'now'>,
): void => {
  if (open.length === 0) return;
  const parsed = actions.flatMap(PARSERS.actions);
  const isFull = isWide || open.length <= MAX_IN_FULL;
  page.line();
  page.line({ strong: 'Open incidents' });
  const levelOf = (raw: KubeObject) =>
    PARSERS.incidents(raw).map((each) => impactLevelOf(each, now))[0] ?? 'Unknown';
  for (const raw of open.toSorted((a, b) => worstImpactFirst(levelOf(a), levelOf(b)))) {
    const { name, namespace } = raw.metadata;
    const [summary] = PARSERS.incidents(raw).map((each) =>
      summaryOf(factsOf(each, parsed), { nowMs: now, medium: 'screen' }, program),
    );
    const title = summary?.title ?? textAt(raw, 'spec', 'subject', 'workload', 'name');
    const state = textAt(raw, 'status', 'state') || 'Open';
    page.line(`${title}: `, { bad: state }, { faint: ` (incident/${name} -n ${namespace})` });
    if (!isFull) continue;
    // An Incident of a newer version still has its message.
    if (summary === undefined) page.beside(2, [], textAt(raw, 'status', 'message'));
    else printSummary(page, summary, MARGIN, '  ');
  }
  if (!isFull) page.line({ faint: 'For their causes and what to do: -o wide' });
};
