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
  prior: -3.02,
  evidence: 4.56,
  state: 3.36,
  confirmed: 1.88,
  persists: 5.3,
  counted: 5.8,
  explains: 0.98,
};
