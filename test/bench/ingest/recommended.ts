// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { detectorOf, storedPolicySpecSchema } from '../../../src/api/healing-policy.ts';
import { UNAVAILABLE } from '../../../src/base/domain/evidence/outage.ts';
import { RECOMMENDED_EXAMPLE } from '../../../src/cli/watch/policies.ts';

export type Trigger = ReturnType<typeof detectorOf>;

/** The triggers of the recommended policy that read telemetry. */
export const recommendedTriggers = (): readonly Trigger[] => {
  const { spec } = parse(
    readFileSync(join(import.meta.dirname, '../../..', RECOMMENDED_EXAMPLE), 'utf8'),
  );
  return storedPolicySpecSchema
    .parse(spec)
    .triggers.map(detectorOf)
    .filter(({ type }) => type !== UNAVAILABLE);
};
