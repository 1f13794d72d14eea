// SPDX-License-Identifier: Apache-2.0
/** Offers a rollback to the planner. */

import { deadlockIn, planForCause, planOn, wasTried } from '../../plan/candidates.ts';
import type { Remedy } from '../../plan/remedy.ts';

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'A symptom whose root cause may be the last release, and deadlocks that the database breaks.',
  treats: 'Release',
  propose: (problem, steps) => {
    const deadlocked = deadlockIn(problem);
    // For deadlocks that the database breaks, the first step is planned once, whatever cause is diagnosed. A
    // precondition then checks that the previous release was free of them.
    if (deadlocked?.evidence.deadlock?.kind === 'Database')
      return wasTried(problem, steps[0]) ? [] : planOn(problem, steps[0], deadlocked);
    return steps.flatMap((step) => planForCause(problem, step));
  },
};
