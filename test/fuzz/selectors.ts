// SPDX-License-Identifier: Apache-2.0
/** Selectors of our kinds, and of pods, which the API server lets be far larger. */
import * as fc from 'fast-check';

const word = fc.constantFrom('a', 'b', 'constructor', 'a'.repeat(63), `${'a.'.repeat(150)}/`, '');

const requirement = fc.record({
  key: word,
  operator: fc.constantFrom('In', 'NotIn', 'Exists', 'DoesNotExist'),
  values: fc.array(word, { maxLength: 33, size: 'max' }),
});

/** A label selector; some are invalid. */
export const selector = fc.oneof(
  fc.record({
    matchLabels: fc.dictionary(word, word),
    matchExpressions: fc.array(requirement, { maxLength: 17 }),
  }),
  fc.constant({
    matchExpressions: Array.from({ length: 16 }, () => ({
      key: 'a',
      operator: 'NotIn',
      values: Array.from({ length: 32 }, (_, index) => `v${index}`),
    })),
  }),
);

/** The size of a node affinity: so many terms with so many values each. */
export const affinity = fc.constantFrom([1, 1], [20_000, 1], [1, 100_000], [300, 300]);
