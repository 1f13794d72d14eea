// SPDX-License-Identifier: Apache-2.0
/** Warns of options for a database that its objects rule out, before a fault shows it. */
import { GROUP_ACTIONS } from '../../api/quorum.ts';
import { optionsOf, readObstacles } from '../quorum-setup/obstacles.ts';
import type { Check, Finding } from './check.ts';
import { quorumSets } from './quorum-targets.ts';

/** `quorumSetup` reports policies that cannot be read, and `databases` the data risks. */
export const quorumOptions: Check = async (context) => {
  const { sets } = await quorumSets(context, ({ spec }) =>
    spec.actions.some((step) => GROUP_ACTIONS.some(({ id }) => id in step)),
  );
  const findings: Finding[] = [];
  for (const set of sets)
    for (const { kind, message } of await readObstacles(context, set.raw, optionsOf(set)))
      if (kind !== 'risk')
        findings.push({
          state: kind === 'uncertain' ? 'unknown' : 'warning',
          says: `StatefulSet ${set.ref.namespace}/${set.ref.name}: ${message}`,
        });
  return findings;
};
