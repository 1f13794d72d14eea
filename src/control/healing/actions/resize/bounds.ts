// SPDX-License-Identifier: Apache-2.0
/**
 * How high a resize may raise a limit. It runs without approval and before a leak is known, so it has the bounds of
 * `raiseLimit`, and a stricter one for the node (node-memory.ts).
 */
import { bestEffort } from '../../../gather/reads.ts';
import { podTotal, tightestBound } from '../../diagnose/limits/bounds.ts';
import { RESOURCES, stepsIn } from '../../diagnose/limits/resources.ts';
import {
  amountAt,
  dependencies,
  type LimitFacts,
  presentLimit,
  reads,
} from '../../diagnose/limits/target.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { nodeIncrease, nodeReads, peersAsFull, pendingBytes } from './node-memory.ts';

/** Only this pod is resized. */
export const limitFacts = (facts: ActionFacts): LimitFacts => ({
  ...facts,
  peers: [facts.target],
  params: { resource: 'memory', method: 'InPlace' },
  mayBeReplaced: true,
  pendingBytes: pendingBytes(facts),
});

/** The parts of the action that gather the bounds. */
export const boundReads = {
  takesFromNode: ({ target }: ActionFacts) => target.nodeName,
  reads,
  dependencies: (facts: ActionFacts) => {
    const { vpas, ...ofNode } = dependencies(limitFacts(facts));
    // A failed read of these is a refusal that names the remedy, so the restart does not wait for the resize.
    return { vpas, ...bestEffort({ ...ofNode, ...nodeReads(facts) }) };
  },
};

/** A container may take this much of its limit however many others need room, since less would help none of them. */
const LEAST_PORTION = 0.25;

/**
 * Returns the part of the highest limit that a new resize takes. Replicas often fill together, so it leaves equal
 * parts to those that are as full. A request is void once its amount no longer fits, so it leaves half for what changes
 * while it waits.
 */
const portionOf = (facts: ActionFacts, limits: LimitFacts, most: number): number => {
  if (facts.record.spec !== undefined) return most;
  const present = presentLimit(limits);
  const peers = [facts.target, ...peersAsFull(facts)];
  const onNode = peers.filter(({ nodeName }) => nodeName === facts.target.nodeName).length;
  const shared = tightestBound(
    { ...limits, peers },
    nodeIncrease(facts).map(({ by, bytes }) => ({ by, most: present + bytes / onNode })),
  );
  const portion = Math.min(shared.most, facts.needsApproval ? (present + most) / 2 : most);
  return Math.min(most, Math.max(portion, (1 + LEAST_PORTION) * present));
};

/** Returns the highest limit in bytes, which is never below the present one, and what sets it. */
export const boundOf = (facts: ActionFacts): { by: string; most: number } => {
  const limits = limitFacts(facts);
  const present = presentLimit(limits);
  const podLimit = amountAt(facts.rawTarget, 'spec', 'resources', 'limits', 'memory');
  const { by, most } = tightestBound(limits, [
    ...nodeIncrease(facts).map(({ by: what, bytes }) => ({ by: what, most: present + bytes })),
    {
      by: 'the limit of the whole pod, less that of its other containers,',
      most: podLimit && podLimit - (podTotal(limits, 'limits') - present),
    },
  ]);
  const steps = stepsIn('memory', portionOf(facts, limits, most));
  return { by, most: Math.max(present, steps * RESOURCES.memory.step) };
};
