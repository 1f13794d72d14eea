// SPDX-License-Identifier: Apache-2.0
/** Says what the newest version of the recommended policy would change in an installed one. */
import { parse } from 'yaml';
import { chartCommand } from '../../console/views/policy-state.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { isRenderedByChart } from '../../kubernetes/objects/chart-policy.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import type { Check } from './check.ts';
import { allPolicies, policyFindings } from './policies.ts';
import {
  RECOMMENDED_CHANGES,
  RECOMMENDED_EXAMPLE,
  RECOMMENDED_VERSION,
} from './recommended-changes.ts';

interface Change {
  /** The path below `spec`. An item of a list is addressed by its name. */
  readonly path: readonly string[];
  readonly value: unknown;
  readonly comment: string;
}

const valueAt = (policy: KubeObject, path: Change['path']): unknown =>
  path.reduce(
    (value, key) =>
      Array.isArray(value) ? value.find((each) => at(each, 'name') === key) : at(value, key),
    at(policy, 'spec'),
  );

/**
 * Returns whether a policy lacks a change. The chart's policy should have them all. In a user's copy of the example, a
 * different value or a missing list item is the user's choice, so only a missing field counts.
 */
const lacks = (policy: KubeObject, { path, value }: Change): boolean => {
  const present = valueAt(policy, path);
  const parent = valueAt(policy, path.slice(0, -1));
  if (present === undefined)
    return Array.isArray(parent) ? isRenderedByChart(policy) : parent !== undefined;
  return isRenderedByChart(policy) && typeof value !== 'object' && present !== value;
};

const describe = ({ path, value, comment }: Change): string =>
  `\`${path.slice(-2).join('.')}: ${JSON.stringify(value)}\`${comment && ` (${comment})`}`;

export const recommended: Check = async (context) => {
  const changes: readonly Change[] = parse(RECOMMENDED_CHANGES);
  const messageOf = (policy: KubeObject): string => {
    const lacking = changes.filter((each) => lacks(policy, each)).map(describe);
    if (lacking.length === 0) return '';
    const remedy = isRenderedByChart(policy)
      ? `Set the chart value recommendedPolicy.version=${RECOMMENDED_VERSION}`
      : `Copy that from ${RECOMMENDED_EXAMPLE}`;
    return `version ${RECOMMENDED_VERSION} of the recommended policy would add ${lacking.join(', ')}. ${remedy}`;
  };
  const { policies } = await allPolicies(context);
  const installed = policies.filter(({ metadata }) => /(?:^|-)recommended$/.test(metadata.name));
  return policyFindings(installed, 'warning', messageOf, (each) =>
    chartCommand(each, `version=${RECOMMENDED_VERSION}`),
  );
};
