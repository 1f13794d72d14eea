// SPDX-License-Identifier: Apache-2.0
// Written by `npm run bench:rca -- --data DIR --fit`; do not edit. Fitted on these systems, with their incidents:
// - nezha-boutique (15)
// - nezha-trainticket (23)
// - petshop (20)
// - rootcausebench (8)
// - rcaeval-boutique (75)
// - graphless-boutique (75)
// - rcaeval-sockshop (75)
// - graphless-sockshop (75)
// - rcaeval-trainticket (45)
// - graphless-trainticket (45)
// - recordings (23)
// - shops (120)
import type { ByFeature } from './features.ts';

/** What each feature adds to the log odds that a party is the root cause. */
export const WEIGHTS: ByFeature = {
  prior: -2.21,
  evidence: 4.6,
  state: 3.58,
  persists: 6.41,
  explains: 0.81,
  risen: 6.48,
  strained: 2.34,
  felt: 6.79,
};
