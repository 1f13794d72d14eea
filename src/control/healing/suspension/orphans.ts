// SPDX-License-Identifier: Apache-2.0
/**
 * Finds suspensions whose HealingAction was deleted, and reports them in an Event. The controller runs this every
 * five minutes.
 */
import { UNDO_OF } from '../../../base/domain/actions/action-traits.ts';
import { SUSPENDED_BY } from '../../../base/domain/cluster/marks.ts';
import { isSuspendable } from '../../../base/domain/cluster/workload-kinds.ts';
import type { ControllerPorts } from '../../../kubernetes/cache/ports.ts';
import { RECORDS } from '../../../kubernetes/objects/healing-action.ts';
import { readObject } from '../../gather/reads.ts';
import {
  type Hold,
  holdsOn,
  isInEffect,
  placeOf,
  resumeCommand,
  suspendedText,
} from '../../gitops/suspension.ts';
import { readApplicationHolds, type SuspensionScope } from './holds.ts';
import { resume } from './resume.ts';

const MAX_NOTE_LENGTH = 1024;

/** Finds the holds on workloads by their label, from the cache, in the namespaces that have a policy. */
const workloadHolds = ({ state }: ControllerPorts): readonly Hold[] =>
  [...new Set(state.policies().map(({ metadata }) => metadata.namespace))]
    .flatMap((namespace) => state.workloads(namespace))
    .filter(({ labels }) => Object.hasOwn(labels, SUSPENDED_BY))
    .flatMap(({ ref, labels }) =>
      isSuspendable(ref.kind) ? holdsOn(ref.kind, { metadata: { ...ref, labels } }) : [],
    );

/**
 * Warns of each suspension whose HealingAction was deleted. Only the HealingAction says which release was bad, so
 * without it resuming is left to a user. Once the user has resumed, this removes the label or annotation of the hold.
 */
export const reportOrphans = async (
  ports: ControllerPorts,
  scope: SuspensionScope,
): Promise<void> => {
  const { holds } = await readApplicationHolds(ports, scope);
  for (const hold of [...holds, ...workloadHolds(ports)]) {
    const { namespace, name } = hold.action;
    // Another shard is responsible for this namespace.
    if (ports.shard?.namespaces().has(namespace) === false) continue;
    if (ports.state.actions(namespace).some(({ metadata }) => metadata.name === name)) continue;
    // The cache lacks the action, but may only be behind, so a live read has to confirm the deletion.
    const action = await readObject(ports, { ...RECORDS, namespace, name });
    const place = placeOf(hold.object);
    const object = await readObject(ports, place);
    const isActionDeleted = action.kind !== 'unknown' && action.value === null;
    if (!isActionDeleted || object.kind === 'unknown') continue;
    if (!isInEffect(hold, object.value)) {
      // The sync is on already, so this only cleans up after the hold.
      await resume(ports, hold, object.value);
      continue;
    }
    const note = `${suspendedText(hold)} stays suspended, because its HealingAction was deleted. Once Git is fixed, run: ${resumeCommand(hold)}`;
    ports.log.warn('a suspension has no HealingAction', { detail: note });
    ports.events.emit({
      type: 'Warning',
      reason: 'SuspensionLeftOver',
      action: UNDO_OF.Template,
      note: note.slice(0, MAX_NOTE_LENGTH),
      regarding: { ...hold.object, apiVersion: `${place.group}/${place.version}` },
    });
  }
};
