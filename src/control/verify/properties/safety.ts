// SPDX-License-Identifier: Apache-2.0
/**
 * Safety: no reachable state breaks an InvariantSpec or the majority of a quorum group. A state counts against the one
 * who caused it, and what a fault would break even without an action counts against nobody.
 */

import type { GroupStanding } from '../../../base/domain/cluster/group-standing.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import { counted } from '../../../base/domain/text/format.ts';
import { traceTo } from '../../../theory/checking/search.ts';
import { neededIn } from '../../safety/group-members.ts';
import type { InvariantResult } from '../../safety/invariant.ts';
import type { Field, Rule } from '../finding.ts';
import { policyActor } from '../model/healing.ts';
import type { Model } from '../model/model.ts';
import type { ModelProblem, State } from '../model/state.ts';
import {
  type Explored,
  type Property,
  storyOf,
  type Violation,
  workloadText,
} from './violation.ts';

/** An InvariantSpec, or the majority. */
interface Requirement extends Field {
  readonly rule: Rule;
  /** Completes `can ...`. */
  readonly breach: string;
  readonly actor: string;
  /** It is not reported while it is false for less than this. */
  readonly toleratedMs: number;
  readonly resultIn: (state: State) => InvariantResult;
}

/** Who is to blame for a state. */
interface Blame extends Pick<Violation, 'level' | 'levers'> {
  readonly key: string;
  /** Of violations in the same group only the mildest is reported. */
  readonly group: string;
  readonly severity: number;
  readonly subject: string;
}

/** How long the pods that a VPA has evicted are taken to be away. */
const EVICTION_MS = 120_000;

const FAULTS = { pod: 'one lost pod', node: 'one failed node', zone: 'one failed zone' } as const;

const blameSize = ({ rule, resultIn }: Requirement, state: State, model: Model): Blame => {
  const { replicas } = state;
  const at = (count: number) => resultIn({ ...state, problem: null, replicas: count });
  const marginAt = (count: number): number => {
    const result = at(count);
    return result.verdict === 'Unknown' ? Number.NaN : result.margin;
  };
  const smaller = [1, 2, 3, 5, 10, model.initial.replicas].filter((count) => count < replicas);
  const isTooMany =
    replicas > 1 &&
    (marginAt(replicas - 1) > marginAt(replicas) ||
      smaller.some((count) => at(count).verdict === 'True'));
  const key = isTooMany ? 'too many' : 'too few';
  const isScaled = model.scalers.length > 0 || model.scaling !== null;
  return {
    key,
    group: key,
    severity: 0,
    level: 'warning',
    // Voters cannot be autoscaled at all, so a higher minimum would be poor advice.
    levers:
      rule === 'QuorumLost'
        ? ['autoscalers', 'size']
        : [isTooMany ? 'maximum' : 'size', 'enforcement'],
    subject: `${isScaled ? 'scaling to' : 'having'} ${counted(replicas, 'replica')}`,
  };
};

const blameAction = ({ toleratedMs }: Requirement, state: State): Blame | null => {
  const problem = state.problem as ModelProblem;
  const { index, name } = (state.action as NonNullable<State['action']>).plan.step;
  if (toleratedMs >= durationMs(problem.policy.value.spec.actions[index]?.settle ?? '0s'))
    return null;
  const group = `step ${name} of ${policyActor(problem)}`;
  const kind = state.outage?.kind;
  if (kind === undefined) {
    const levers = ['order', 'enforcement', 'rolloutStrategy', 'size'] as const;
    return { key: group, group, severity: 0, subject: group, level: 'warning', levers };
  }
  if (kind === 'eviction') return null;
  return {
    key: `${group} ${kind}`,
    group,
    severity: 1 + Object.keys(FAULTS).indexOf(kind),
    subject: `${group} together with ${FAULTS[kind]}`,
    level: 'size',
    levers: ['order', 'placement', 'size'],
  };
};

const blameFor = (requirement: Requirement, state: State, model: Model): Blame | null => {
  const isBroken = (each: State): boolean => requirement.resultIn(each).verdict === 'False';
  const { problem, action, outage } = state;
  if (problem?.kind === 'crashingRelease' || !isBroken(state)) return null;
  if (outage?.kind === 'eviction' && !isBroken({ ...state, outage: null })) {
    const subject = 'an update by a VPA';
    const blame = { key: subject, group: subject, severity: 0, subject, level: 'warning' } as const;
    return requirement.toleratedMs >= EVICTION_MS ? null : { ...blame, levers: ['evictions'] };
  }
  if (action !== null)
    return isBroken({ ...state, action: null }) ? null : blameAction(requirement, state);
  // Replicas that a user has set to zero break nothing that they care about.
  const isOff = model.initial.replicas === 0;
  return outage === null && !isOff ? blameSize(requirement, state, model) : null;
};

const check = ({ model, graph }: Explored, requirement: Requirement): readonly Violation[] => {
  const mildest = new Map<string, Blame & { readonly index: number }>();
  for (const [index, state] of graph.states.entries()) {
    const blame = blameFor(requirement, state, model);
    const known = blame && mildest.get(blame.group);
    if (blame && (!known || blame.severity < known.severity))
      mildest.set(blame.group, { ...blame, index });
  }
  const { rule, object, path, breach, actor, resultIn } = requirement;
  return [...mildest.values()].map(({ key, level, levers, subject, index }) => {
    const trace = traceTo(graph, index);
    const { values } = resultIn(trace.last);
    return {
      rule,
      object,
      path,
      level,
      levers,
      key: `${actor} ${key}`,
      message: `${workloadText(model)}: ${subject} ${breach}: ${values}`,
      counterexample: storyOf(model, trace, { actor, event: `violated: ${values}` }),
    };
  });
};

/** No InvariantSpec becomes false. */
export const invariantsHold: Property = (explored) =>
  explored.model.invariants.checked.flatMap(({ id, value, resultIn }) =>
    check(explored, {
      rule: 'InvariantBroken',
      object: id,
      path: ['spec'],
      resultIn,
      actor: `InvariantSpec ${id.name}`,
      breach: `breaks InvariantSpec ${id.name}`,
      toleratedMs: durationMs(value.spec.for),
    }),
  );

const GROUP_WORDS = {
  consensus: { breach: 'loses the quorum', left: 'voters are left, and the majority is' },
  lease: { breach: 'stops the database', left: 'members are left, and it needs' },
  async: { breach: 'leaves too few votes for a failover', left: 'members are left, and it needs' },
} as const;

/** As many members as the database needs stay Ready. */
export const quorumHolds: Property = (explored) => {
  const { world, snapshots } = explored.model;
  if (world.groupKind === null) return [];
  const words = GROUP_WORDS[world.groupKind];
  const resultIn = (state: State): InvariantResult => {
    const group = snapshots.groupIn(state) as GroupStanding;
    const [left, needed] = [group.serving?.length ?? 0, neededIn(group)];
    const values = `${left} of ${group.voters.length} ${words.left} ${needed}`;
    return { verdict: left >= needed ? 'True' : 'False', margin: left - needed, values };
  };
  return check(explored, {
    rule: 'QuorumLost',
    object: world.inventory.workload.id,
    path: ['spec', 'replicas'],
    actor: 'Quorum',
    breach: words.breach,
    toleratedMs: 0,
    resultIn,
  });
};
