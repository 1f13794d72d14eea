// SPDX-License-Identifier: Apache-2.0
/** The parts of `status` about open Incidents and their requests. */

import type { ListedIncident } from '../console/model/parts.ts';
import { pendingRequests, titleOf } from '../console/views/approvals.ts';
import { faultRows } from '../console/views/incident-list.ts';
import { actionsByIncident, PARSERS } from '../console/views/objects.ts';
import { factsOf, isLeak, isOnlyNearLimit } from '../control/incidents/text/facts.ts';
import { effectOf } from '../control/incidents/text/request.ts';
import { shortFormOf } from '../control/incidents/text/short-form.ts';
import { summaryOf } from '../control/incidents/text/summary.ts';
import { lengthText } from '../control/incidents/text/time.ts';
import type { KubeObject } from '../kubernetes/client/resource.ts';
import type { ApprovalRequest } from '../kubernetes/objects/approval-request.ts';
import { textAt } from '../kubernetes/objects/raw-json.ts';
import { handlingPolicy, type PolicyObjects, whyAutoAsks } from './handling-policy.ts';
import type { Page } from './page.ts';
import type { Asked } from './subcommand.ts';
import { printSummary, withLog } from './summary.ts';

const MARGIN = 10;
/** With more causes, each gets one line. */
const MAX_IN_FULL = 10;

interface Listed extends PolicyObjects {
  readonly open: readonly KubeObject[];
  readonly actions: readonly KubeObject[];
  readonly isWide: boolean;
}

const reference = ({ name, namespace }: Pick<KubeObject['metadata'], 'name' | 'namespace'>) =>
  `incident/${name} -n ${namespace}`;

/** Prints each cause with its other Incidents under it, the worst impact first. */
export const printOpenIncidents = (
  page: Page,
  { open, actions, isWide, ...objects }: Listed,
  { program, now }: Pick<Asked, 'program' | 'now'>,
): void => {
  if (open.length === 0) return;
  const incidents = new Map(
    open.flatMap(PARSERS.incidents).map((each) => [reference(each.metadata), each]),
  );
  const actionsOf = actionsByIncident(actions.flatMap(PARSERS.actions));
  const reading = { nowMs: now, medium: 'screen' } as const;
  const rows = faultRows([...incidents.values()], { actionsOf, reading });
  const isFull = isWide || rows.length <= MAX_IN_FULL;
  const print = (row: ListedIncident, indent: string, hasLines: boolean): void => {
    const incident = incidents.get(reference(row));
    // The time is that of the fault, and a leak grows long before its Incident opens.
    const lead =
      incident !== undefined && isLeak(incident) && !isOnlyNearLimit(incident)
        ? 'leaking for '
        : '';
    page.line(
      `${indent}${row.title}: `,
      { bad: row.state.text },
      `, ${lead}${lengthText(row.durationMs)}`,
      { faint: ` (${reference(row)})` },
    );
    if (!hasLines || incident === undefined) return;
    const facts = factsOf(incident, actionsOf(incident));
    const inner = ' '.repeat(indent.length + 2);
    const policy = handlingPolicy(incident, objects);
    if (policy !== '') page.beside(MARGIN + indent.length, [inner, { strong: 'Policy' }], policy);
    printSummary(
      page,
      withLog((isWide ? summaryOf : shortFormOf)(facts, reading, program), facts, program),
      MARGIN + indent.length,
      inner,
    );
  };
  page.line();
  page.line({ strong: 'Open incidents' });
  for (const row of rows) {
    print(row, '', isFull);
    for (const each of row.related) print(each, '  + ', isWide);
  }
  // An Incident of a newer version still has its message.
  for (const raw of open.filter(({ metadata }) => !incidents.has(reference(metadata)))) {
    page.line(
      `${textAt(raw, 'spec', 'subject', 'workload', 'name')}: `,
      { bad: textAt(raw, 'status', 'state') || 'Open' },
      { faint: ` (${reference(raw.metadata)})` },
    );
    if (isFull) page.beside(2, [], textAt(raw, 'status', 'message'));
  }
  if (!isFull) page.line({ faint: 'For their causes and what to do: -o wide' });
};

/** Prints why each pending HealingAction asks in mode Auto, what it would write, and its warnings. */
export const printWarnings = (
  page: Page,
  waiting: readonly KubeObject[],
  objects: PolicyObjects,
  { program, now }: Pick<Asked, 'program' | 'now'>,
): void => {
  for (const text of waiting.map((each) => whyAutoAsks(each, objects)).filter(Boolean))
    page.beside(0, [], text);
  for (const action of waiting.flatMap(PARSERS.actions)) {
    const [request] = pendingRequests({ actions: [action], holds: [], groups: [] }, program, {
      nowMs: now,
      medium: 'screen',
    });
    if (request === undefined || !action.spec.approvalReason) continue;
    const { name, namespace } = action.metadata;
    page.line();
    page.line(
      { strong: `Before you approve the ${request.what}` },
      { faint: ` (${name} -n ${namespace})` },
    );
    for (const text of [effectOf(action) ?? [], request.warnings].flat())
      page.beside(4, ['  -'], text);
    if (action.spec.revert && !action.spec.revert.helm)
      page.line(`  The values: ${program} diff ${name} -n ${namespace}`);
  }
};

/** Names a request without what {@link printWarnings} says. */
export const requestTitle = (
  { uid, what }: ApprovalRequest,
  waiting: readonly KubeObject[],
): string =>
  waiting
    .filter(({ metadata }) => metadata.uid === uid)
    .flatMap(PARSERS.actions)
    .map(titleOf)[0] ?? what;
