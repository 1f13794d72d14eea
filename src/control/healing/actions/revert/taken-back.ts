// SPDX-License-Identifier: Apache-2.0
/**
 * Lists the risks of a revert that only an approver can judge, however the new pods have fared: sensitive settings that
 * would go back, and a migration in a pod's log.
 */

import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import { dataWarnings } from '../../execute/shared/data-safety.ts';
import { upgradedMember } from '../../execute/shared/deploy/data-upgrade.ts';
import { hookWarning } from '../../execute/shared/deploy/hooks.ts';
import { loggedMigrationWarning } from '../../execute/shared/deploy/migration.ts';
import { sensitiveSettings } from '../../execute/shared/deploy/sensitive-settings.ts';
import {
  changedInKey,
  changedInTemplates,
  type Setting,
} from '../../execute/shared/deploy/settings.ts';
import {
  editsOf,
  type RevertInput,
  replacesPods,
  templatesOf,
  undoOf,
  workloadsOf,
} from './pods.ts';

const changedInConfigMaps = (facts: RevertInput): readonly Setting[] =>
  editsOf(facts)
    .filter(({ object }) => object.kind === 'ConfigMap')
    .flatMap(({ object, fields }) =>
      fields.flatMap(({ path: [part, key = ''], changed, healthy }) =>
        // A path is `data` or `binaryData` and a key. Under `metadata` is only kubectl's copy of the manifest.
        part === 'metadata' ? [] : changedInKey({ configMap: object.name, key }, changed, healthy),
      ),
    );

/** Warns of what would rule the revert out, but for a total outage or because the Job is a mere hook. */
const outageRisks = (facts: RevertInput): Clauses => {
  const undo = undoOf(facts);
  const member = upgradedMember(undo);
  return [
    hookWarning(undo, facts),
    because(
      'Migration',
      member && `${member} has run on a shared volume claim, and may have changed its files`,
    ),
    ...dataWarnings(replacesPods(facts) ? facts.peers : [], facts),
  ];
};

export const risksOfGoingBack = (facts: RevertInput): Clauses => {
  const workloads = workloadsOf(facts);
  const inTemplates = workloads.flatMap((each) =>
    changedInTemplates(templatesOf(each), each.dependencies),
  );
  return [
    ...sensitiveSettings([...changedInConfigMaps(facts), ...inTemplates]),
    because('Migration', workloads.map(loggedMigrationWarning).find(Boolean)),
    ...workloads.flatMap(outageRisks),
  ];
};
