// SPDX-License-Identifier: Apache-2.0
/** Reads what a revert needs besides the common facts: its values, its objects as they are now, and its Incident. */
import { type Fact, unknown } from '../../../../base/domain/fact.ts';
import type { RevertProposal } from '../../../../base/domain/revert.ts';
import { snapshotOf } from '../../../../kubernetes/objects/changes/snapshot.ts';
import { type ReadPorts, readObject } from '../../../gather/reads.ts';
import { placeOf } from '../../actions/revert/adapters.ts';
import { editOf, type Reversal } from '../../actions/revert/edits.ts';
import { INCIDENTS, problemsIn } from '../../actions/revert/outcome.ts';
import { type StoreOptions, ValueStore } from '../../actions/revert/value-store.ts';
import type { ActionFacts } from '../action.ts';
import type { GatherRequest } from './action-facts.ts';

/** Returns `undefined` if an object has an edit that the change log has not seen, and that may be a fix. */
const reversalOf = (
  { objects, ...texts }: RevertProposal,
  live: readonly unknown[],
): Reversal | undefined =>
  objects.every(
    ({ object, snapshot }, at) =>
      snapshot === (live[at] ? snapshotOf(placeOf(object).resource, live[at]) : undefined),
  )
    ? { ...texts, edits: objects.map((each, at) => editOf(each, live[at])) }
    : undefined;

export const withRevertFacts = async (
  ports: ReadPorts,
  options: StoreOptions,
  { plan, recordName }: GatherRequest,
  input: Fact<ActionFacts>,
): Promise<Fact<ActionFacts>> => {
  if (input.kind === 'unknown') return input;
  const { namespace } = plan.target.workload;
  const store = await ValueStore.require(ports, options);
  if (store.kind === 'unknown') return store;
  const stored = store.value.get({ namespace, name: recordName ?? '' });
  const objects = stored?.edits ?? plan.revert?.objects;
  if (objects === undefined) return input;
  const places = [
    { ...INCIDENTS, namespace, name: plan.incident },
    ...objects.map(({ object }) => placeOf(object)),
  ];
  const values: unknown[] = [];
  for (const read of await Promise.all(places.map((place) => readObject(ports, place)))) {
    if (read.kind === 'unknown') return read;
    values.push(read.value);
  }
  const [incident, ...live] = values;
  const reversal = stored ?? (plan.revert && reversalOf(plan.revert, live));
  if (reversal === undefined) return unknown('the changed objects: they have just changed again');
  const [digest, { key }] = [store.value.digest(reversal), store.value];
  const revert = { ...reversal, live, digest, key, problems: problemsIn(incident) };
  return { ...input, value: { ...input.value, revert } };
};
