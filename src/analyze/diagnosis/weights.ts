// SPDX-License-Identifier: Apache-2.0
// Written by `npm run bench:rca -- --data DIR --fit`; do not edit. Fitted on these systems, with their incidents:
// - (provisional)
import type { ByFeature } from './features.ts';

/** What each feature adds to the log odds that a party is the root cause. */
export const WEIGHTS: ByFeature = {
  prior: -3.3,
  evidence: 4.52,
  state: 3.26,
  confirmed: 2.56,
  persists: 5.31,
  counted: 5.94,
  explains: 1.49,
};
