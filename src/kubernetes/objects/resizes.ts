// SPDX-License-Identifier: Apache-2.0
/** A pod keeps no trace of its earlier limits. The HealingAction of a resize does, and is kept as long as the pod. */
import type { HealingAction } from '../../api/healing-action.ts';
import { parseJson } from '../../base/domain/runtime/json.ts';
import { parseQuantity } from '../../base/domain/text/quantity-text.ts';
import { isStopgapRecord, phaseOf } from './healing-action.ts';
import { listAt, textAt } from './raw-json.ts';

/** The memory limit of a container before and after a resize. */
export interface Resize {
  readonly fromBytes: number;
  readonly toBytes: number;
  /** The same as quantities, such as `512Mi`. */
  readonly from: string;
  readonly to: string;
  /** JSON pointer to the container in the pod. */
  readonly pointer: string;
  readonly raisesRequest: boolean;
}

/** Before that, a pod with the same limit has it from somebody else. */
const mayBeSent = (record: HealingAction): boolean =>
  record.spec.mode !== 'DryRun' &&
  (record.status?.actedAt !== undefined || phaseOf(record) === 'Executing');

/** Reads what a HealingAction of the step `resize` asks for; `undefined` if that cannot be read. */
export const plannedResize = (record: HealingAction): Resize | undefined => {
  const change = parseJson(record.spec.intents[0]?.body);
  const [from, to] = [textAt(change, 'from'), textAt(change, 'to')];
  const [fromBytes, toBytes] = [parseQuantity(from), parseQuantity(to)];
  if (!fromBytes || !toBytes) return undefined;
  const raisesRequest = listAt(change, 'of').includes('requests');
  return { from, to, fromBytes, toBytes, raisesRequest, pointer: textAt(change, 'pointer') };
};

/** Reads the resize of a HealingAction, which may not have been applied; `undefined` if it has sent none. */
export const resizeIn = (record: HealingAction): Resize | undefined =>
  isStopgapRecord(record) && mayBeSent(record) ? plannedResize(record) : undefined;
