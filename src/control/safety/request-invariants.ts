// SPDX-License-Identifier: Apache-2.0
/**
 * Invariants over what a workload serves. An error rate cannot be predicted, so the present values stand for every
 * state. While they are bad, a state with fewer ready replicas is a worse one: nothing disrupts a workload that is in
 * trouble already. Unless the problem is that of the very pod which the action replaces: without it all is well.
 */

import { readyReplicasIn } from '../../base/domain/actions/healing.ts';
import type { ServedRequests } from '../../base/domain/telemetry/measured.ts';
import type { InvariantFacts } from './gathered-facts.ts';
import type { InvariantResult, InvariantState } from './invariant.ts';

/** The result of an invariant for some requests; `holds` is null when the data is missing. */
export interface RequestsVerdict {
  readonly holds: boolean | null;
  readonly values: string;
}

/** Evaluates one state by the requests that are served now. */
export const evaluateRequests = (
  state: InvariantState,
  { requests }: InvariantFacts,
  evaluate: (served: ServedRequests) => RequestsVerdict,
): InvariantResult => {
  if (requests.kind === 'unknown') return { verdict: 'Unknown', values: requests.missing };
  const { all, others } = requests.value;
  const whole = evaluate(all);
  const isOthers = whole.holds === false && others !== null && isGone(state, others.besides);
  const { holds, values } = isOthers ? evaluate(others.served) : whole;
  if (holds === null) return { verdict: 'Unknown', values };
  return { verdict: holds ? 'True' : 'False', margin: readyReplicasIn(state), values };
};

/** Returns whether a pod is no longer there in a state. */
export const isGone = ({ pods }: InvariantState, podUid: string): boolean =>
  !pods.some(({ uid }) => uid === podUid);
