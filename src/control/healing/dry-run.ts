// SPDX-License-Identifier: Apache-2.0

import { type Fact, unknown } from '../../base/domain/fact.ts';
import { dryRun } from '../change/dry-run.ts';
import { mapFact, type ReadPorts } from '../gather/reads.ts';
import type { DryRunResult } from '../safety/change-facts.ts';
import type { Action, ActionFacts } from './action.ts';

const withRemedy = (result: DryRunResult, { id, rbacOnRequest }: Action): DryRunResult =>
  result.kind === 'denied' && rbacOnRequest !== undefined
    ? {
        ...result,
        message: `${result.message}; the chart grants that with \`--reuse-values --set rbac.${id}=true\``,
      }
    : result;

/** Sends the writes of an action as a server-side dry run. */
export const dryRunAction = async (
  action: Action,
  facts: ActionFacts,
  ports: ReadPorts,
): Promise<Fact<DryRunResult>> => {
  const { namespace, name } = facts.target;
  const target = { namespace, name, workload: facts.workload.ref };
  const [first, ...later] = action
    .intents(facts)
    .map((intent) =>
      action.request(intent, target, { preconditions: intent.preconditions, dryRun: true }),
    );
  if (first === undefined) return unknown('a request for the dry run: the action has none');
  return mapFact(await dryRun(ports, [first], later), (result) => withRemedy(result, action));
};
