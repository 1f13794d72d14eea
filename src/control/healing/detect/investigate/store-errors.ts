// SPDX-License-Identifier: Apache-2.0
/** Tells what a store says about itself from the text that a request has brought into a log. Pure. */

import { type Clue, type ErrorClue, textOfError } from '../../../../base/domain/diagnosis/clue.ts';
import { classifyError } from '../../../../base/domain/telemetry/logs/error-classes.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { whyStateful } from '../../../safety/pod-data.ts';

/** A store repeats a value in quotes or brackets. The value may contain them too, so the match is the longest. */
const VALUES = /(["'`]).*\1|\(.*\)/g;

/**
 * Returns whether a database, a broker or their proxy has logged an error in its own words. An HTTP server does not
 * count, because it may log whatever its caller has passed on.
 */
export const isReportOfStore = (
  error: ErrorClue,
  clues: readonly Clue[],
  state: Pick<ClusterState, 'podsOf'>,
): boolean => {
  const { uid } = error.workload;
  const link = clues
    .filter((each) => each.type === 'Dependency')
    .find(({ server }) => server?.uid === uid);
  if (!link) return false;
  const { protocols = [] } = link;
  const isStore =
    protocols.length > 0
      ? protocols.some((each) => each !== 'HTTP')
      : state.podsOf(uid).some(({ facts }) => whyStateful(facts));
  const [errorClass] = error.classes;
  if (!isStore || !errorClass) return false;
  const text = textOfError(error);
  const ownWords = text.replace(VALUES, '"x"');
  // The class of an announced state does not come from its words.
  return ownWords === text || classifyError(ownWords).includes(errorClass);
};
