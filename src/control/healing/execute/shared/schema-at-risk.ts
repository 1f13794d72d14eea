// SPDX-License-Identifier: Apache-2.0
/** Whether an action would start a program on a database that lacks one of its tables or columns. */
import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import { isSignificant, mayCreateSchema } from '../../diagnose/causes/error-meanings.ts';
import type { Action, ActionFacts } from '../action.ts';

const startedAfter = ({ containers }: PodFacts, { container, firstMs }: ErrorClue): boolean =>
  containers.some(({ name, startedAtMs }) => name === container && (startedAtMs ?? 0) > firstMs);

/** Says why the new pods may change the schema, which is a reason to ask for approval. */
export const schemaAtRisk = (action: Action, facts: ActionFacts): string | undefined => {
  const { loggedErrors = [], peers, target } = facts;
  // A rollback starts only an earlier version, and is the fix if just the new one misses a column.
  const isStartedAgain = (pod: PodFacts): boolean =>
    restoresTemplate(action.id)
      ? pod.templateHash !== target.templateHash
      : Boolean(action.replaces?.(facts));
  const pod = loggedErrors
    .filter((error) => error.continues && isSignificant(error))
    .flatMap((error) => {
      const failing = peers
        .filter(({ uid }) => error.pods.some((each) => each.uid === uid))
        .filter((each) => isStartedAgain(each) && mayCreateSchema(error, each));
      // A start that has left the error in place shows that this program creates nothing.
      return failing.some((each) => startedAfter(each, error)) ? [] : failing;
    })
    .at(0);
  return (
    pod &&
    `pod ${pod.name} logs that a table or column is missing. A program may create an empty one when it starts, and then serve without the old data: check the schema first`
  );
};
