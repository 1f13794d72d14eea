// SPDX-License-Identifier: Apache-2.0
import { parseQuantity } from '../../../base/domain/text/quantity-text.ts';
import { at, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { CEILINGS } from '../../healing/actions/raise-limit/params.ts';
import { type Check, containersOf, nameOf } from './obstacle.ts';

/** That may be intended, so it is a note. */
export const ceilings: Check = (inventory) =>
  Object.entries(CEILINGS).flatMap(([resource, { field, usual }]) => {
    const allowed = inventory.policies
      .flatMap(({ value }) => value.spec.actions.map((step) => at(step, 'raiseLimit')))
      .filter((step) => step && (at(step, 'resource') ?? resource) === resource)
      .map((step) => parseQuantity(textAt(step, field) || usual) ?? 0);
    if (allowed.length === 0) return [];
    return containersOf(inventory).flatMap((container) => {
      const limit = at(container.raw, 'resources', 'limits', resource);
      const amount = typeof limit === 'object' ? null : parseQuantity(String(limit));
      if (amount === null || amount < Math.max(...allowed)) return [];
      return {
        rule: 'LimitAtCeiling',
        level: 'note',
        field: container.field('resources', 'limits', resource),
        message: `container ${container.name} of ${nameOf(inventory)} has a ${resource} limit of ${limit}, so \`raiseLimit\` can offer no more. Raise \`${field}\` of that step if it should`,
        edits: [],
      };
    });
  });
