// SPDX-License-Identifier: Apache-2.0
import { isDisruptive, isLeakPlan } from '../../base/domain/actions/healing.ts';
import type { GatheredFacts } from './gathered-facts.ts';

/**
 * Returns whether a plan is for a leak and takes no ready replica away. Waiting with such a plan ends in an OOM kill,
 * which costs all that the action would, and a ready replica too.
 */
export const isHarmlessLeakCure = ({ plan, predicted }: GatheredFacts): boolean =>
  isLeakPlan(plan) && predicted.kind === 'known' && !isDisruptive(predicted.value);
