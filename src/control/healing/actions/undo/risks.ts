// SPDX-License-Identifier: Apache-2.0
/**
 * The reasons for which any undo asks, however well its cause is proven. Each is a guess that only an approver can
 * judge, so none can be waived, and none refuses.
 */

import {
  because,
  type Clause,
  type Clauses,
  present,
} from '../../../../base/domain/actions/approval-case.ts';
import { serves } from '../../../../base/domain/actions/healing.ts';
import { nameList } from '../../../safety/object-names.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { dataWarnings } from '../../execute/shared/data-safety.ts';
import { nodeAtRisk } from '../../execute/shared/node-at-risk.ts';
import { failsToStart } from '../../execute/shared/rollout/stuck-pods.ts';
import { stoppedBy } from './checks.ts';
import { dataRisks } from './data/changed-data.ts';
import { loggedMigrationWarning } from './data/migration.ts';
import { unreadableDependencies } from './dependencies.ts';
import { mayBeOverwritten } from './overwritten.ts';
import { sensitiveSettings } from './settings/sensitive-settings.ts';
import { changedInTemplates, type Setting } from './settings/settings.ts';
import type { Part, Writer } from './writer.ts';

/** With `OnDelete` the owner decides when a pod goes, so the undo asks, and says which pods it replaces. */
const onDeleteWarning = ({ workload, peers }: ActionFacts): string | null => {
  if (workload.update.mode !== 'OnDelete') return null;
  const stuck = peers.filter(failsToStart).map(({ name }) => name);
  const effects = [
    stuck.length > 0 && `pod ${nameList(stuck)} is evicted, since it fails to start`,
    (stuck.length === 0 || peers.some(serves)) &&
      'pods that have started keep their version until you delete them',
  ].filter(Boolean);
  return `${workload.ref.name} has \`updateStrategy: OnDelete\`, so ${effects.join(', and ')}`;
};

/** Going back on a Secret or a volume is no risk if no container of the release has run. */
const settingsOf = ({ undo, hasNotRun }: Part, facts: ActionFacts): readonly Setting[] =>
  changedInTemplates(undo, facts.dependencies).filter(
    ({ source }) => !hasNotRun || (source !== 'Secret' && source !== 'Storage'),
  );

const risksOfPart = (part: Part, facts: ActionFacts): Clauses => [
  because('Migration', loggedMigrationWarning(facts)),
  ...dataRisks(part, facts),
  ...dataWarnings(stoppedBy(part), facts),
  because('PartialUndo', part.reachesPods && onDeleteWarning(facts)),
  because('NodeAgent', part.reachesPods && nodeAtRisk(facts)),
  because('PreviousUnproven', unreadableDependencies(part.needs, facts)),
  because('ChangeRepeated', mayBeOverwritten(facts)),
];

/** Lists the risks in all workloads of an undo, each text once. */
export const risksOf = <Params>(
  writer: Writer<Params>,
  facts: ActionFacts<Params>,
): readonly Clause[] => {
  const parts = writer.workloadsOf(facts).flatMap((each) => {
    const part = writer.partOf(each);
    return part ? [[part, each] as const] : [];
  });
  const all = present([
    ...sensitiveSettings([
      ...(writer.otherSettings?.(facts) ?? []),
      ...parts.flatMap((each) => settingsOf(...each)),
    ]),
    ...parts.flatMap((each) => risksOfPart(...each)),
  ]);
  return [...new Map(all.map((each) => [each.text, each])).values()];
};
