// SPDX-License-Identifier: Apache-2.0
// Written by `npm run bench:rca -- --data DIR --fit`; do not edit. Fitted on these systems, with their incidents:
// - nezha-boutique (15)
// - nezha-trainticket (23)
// - petshop (20)
// - rootcausebench (8)
// - recordings (23)
// - shops (120)
import type { ByFeature } from './features.ts';

/** What each feature adds to the log odds that a party is the root cause. */
export const WEIGHTS: ByFeature = {
  prior: -3.38,
  evidence: 4.95,
  state: 3.75,
  persists: 5.13,
  counted: 6,
  explains: 1.51,
};
