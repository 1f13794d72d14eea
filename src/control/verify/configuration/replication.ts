// SPDX-License-Identifier: Apache-2.0
/** Configuration with which a primary and its replicas cannot fail over, or lose their data. */
import { counted } from '../../../base/domain/text/format.ts';
import { countAt, listAt } from '../../../kubernetes/objects/raw-json.ts';
import { groupKindOf, hasPrimary, minReadyOf } from '../group-kind.ts';
import { type Check, isSet, nameOf, podField, podSpecOf, uses } from './obstacle.ts';

/** A single member is a choice, so that is a note. */
export const failover: Check = (inventory) => {
  const kind = groupKindOf(inventory);
  if (!hasPrimary(kind)) return [];
  const { workload, autoscalers } = inventory;
  const field = { object: workload.id, path: ['spec', 'replicas'] };
  const obstacle = { rule: 'CannotFailOver', field, edits: [] } as const;
  if (autoscalers.length > 0 || uses(inventory, 'autoscale')) {
    // `autoscale` keeps enough members by itself.
    if (autoscalers.length === 0) return [];
    const votes =
      kind === 'async'
        ? ', and removed members keep their votes until too few are left for a failover'
        : '';
    const message = `${nameOf(inventory)} has an autoscaler, which removes the last pod even if it is the primary${votes}. Give it a fixed number of replicas`;
    return [{ ...obstacle, level: 'warning', message }];
  }
  const members = countAt(workload.raw, 1, 'spec', 'replicas');
  if (members === 0 || members > minReadyOf(kind, members)) return [];
  const enough = kind === 'lease' ? 2 : 3;
  return [
    {
      ...obstacle,
      level: members === 1 ? 'note' : 'warning',
      message: `${nameOf(inventory)} has ${counted(members, 'member')}, and needs ${enough} to replace a lost primary or to spare a pod for a restart`,
      edits: [{ ...field, value: enough }],
    },
  ];
};

/** A cache may do without its data, so this is a note. */
export const persistence: Check = (inventory) => {
  const isKept =
    listAt(inventory.workload.raw, 'spec', 'volumeClaimTemplates').length > 0 ||
    listAt(podSpecOf(inventory), 'volumes').some(
      (volume) => isSet(volume, 'persistentVolumeClaim') || isSet(volume, 'hostPath'),
    );
  if (groupKindOf(inventory) !== 'async' || isKept) return [];
  return [
    {
      rule: 'NoPersistence',
      level: 'note',
      field: podField(inventory, 'volumes'),
      message: `${nameOf(inventory)} has no persistent volume. A primary whose pod comes back empty before a failover also empties its replicas. Add \`volumeClaimTemplates\`, unless it is only a cache`,
      edits: [],
    },
  ];
};
