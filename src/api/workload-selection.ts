// SPDX-License-Identifier: Apache-2.0
/** How our kinds name workloads: all with the same words, rules and meaning. */
import { z } from 'zod';
import type { WorkloadFacts } from '../base/domain/actions/healing.ts';
import { type Selector, selectorMatches } from '../base/domain/cluster/label-selector.ts';
import { labelSelectorSchema } from './label-selector.ts';
import type { Rule } from './rule.ts';
import { objectNameSchema } from './scalars.ts';

/** Which workloads of one kind are meant, in a namespace that is known. */
export interface WorkloadSelection {
  readonly apiVersion: string;
  readonly kind: string;
  readonly resourceName?: string | undefined;
  readonly selector?: Selector | undefined;
}

/** The fields that select workloads. */
export const selectionFields = {
  apiVersion: z.literal('apps/v1').default('apps/v1').describe('API version of the workloads.'),
  kind: z.enum(['Deployment', 'StatefulSet']).describe('Kind of the workloads.'),
  resourceName: objectNameSchema
    .optional()
    .describe('Selects one workload by name. Mutually exclusive with `selector`.'),
  selector: labelSelectorSchema
    .optional()
    .describe(
      'Selects workloads by their own labels, not those of their pods; `{}` selects all of the kind. Mutually exclusive with `resourceName`.',
    ),
};

/** The rule that goes with them. */
export const selectionRule: Rule<Pick<WorkloadSelection, 'resourceName' | 'selector'>> = {
  cel: 'has(self.resourceName) != has(self.selector)',
  holds: ({ resourceName, selector }) => (resourceName === undefined) !== (selector === undefined),
  message:
    'must have exactly one of `resourceName` and `selector`: name one workload, or select several by labels',
};

/** Tells whether a workload of the same namespace is meant. */
export const isSelected = (
  { apiVersion, kind, resourceName, selector }: WorkloadSelection,
  { ref, labels }: Pick<WorkloadFacts, 'ref' | 'labels'>,
): boolean => {
  if (ref.apiVersion !== apiVersion || ref.kind !== kind) return false;
  return resourceName === undefined
    ? selector !== undefined && selectorMatches(selector, labels)
    : resourceName === ref.name;
};
