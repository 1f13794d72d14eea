// SPDX-License-Identifier: Apache-2.0

import { because, type Clause } from '../../../../base/domain/actions/approval-case.ts';
import { serves } from '../../../../base/domain/actions/healing.ts';
import { nameList } from '../../../safety/object-names.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { failsToStart } from '../../execute/shared/rollout/stuck-pods.ts';

/** With `OnDelete` the owner decides when a pod goes, so the undo asks, and says which pods it replaces. */
export const onDeleteWarning = ({ workload, peers }: ActionFacts): Clause | null => {
  if (workload.update.mode !== 'OnDelete') return null;
  const stuck = peers.filter(failsToStart).map(({ name }) => name);
  const effects = [
    stuck.length > 0 && `pod ${nameList(stuck)} is evicted, since it fails to start`,
    (stuck.length === 0 || peers.some(serves)) &&
      'pods that have started keep their version until you delete them',
  ].filter(Boolean);
  return because(
    'PartialUndo',
    `${workload.ref.name} has \`updateStrategy: OnDelete\`, so ${effects.join(', and ')}`,
  );
};
