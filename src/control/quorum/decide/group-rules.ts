// SPDX-License-Identifier: Apache-2.0
/** Rules that several actions on a group have in common. */
import type { Fact } from '../../../base/domain/actions/fact.ts';
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import type { InvariantInputs } from '../../safety/gathered-facts.ts';
import { invariantRefusals } from '../../safety/shared-rules.ts';
import type { GroupChangeFacts } from './facts.ts';

/** Where several groups suffer, the network is at fault and no member. */
export const widespread = ({ group: { alsoPartitioned } }: GroupChangeFacts): Why | null =>
  alsoPartitioned.length === 0
    ? null
    : {
        reason: 'StormActive',
        message: `other groups are partitioned too: ${alsoPartitioned.join(', ')}`,
      };

/** Evaluates the invariants on the pods as they are, and as a change leaves each of them. */
export const brokenInvariant = (
  facts: GroupChangeFacts & { readonly invariantInputs: Fact<InvariantInputs> },
  changed: (pod: PodFacts) => PodFacts,
): Why | null => {
  const { pods, workload } = facts.group;
  const states = [pods, pods.map(changed)].map((each) => ({
    pods: each,
    desiredReplicas: workload.desiredReplicas,
  }));
  return invariantRefusals(facts, facts.invariantInputs, states)[0] ?? null;
};

/** Nothing is done against the database's own failover. */
export const databaseBusy = ({ view }: GroupChangeFacts): Why | null => {
  const message = view.sight.replication?.progress.inProgress;
  return message === undefined ? null : { reason: 'DatabaseBusy', message };
};
