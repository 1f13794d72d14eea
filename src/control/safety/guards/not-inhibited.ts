// SPDX-License-Identifier: Apache-2.0

import { isReplacement } from '../../../base/domain/actions/action-traits.ts';
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import { isCauseIn } from '../../../base/domain/diagnosis/cause.ts';
import { blocksReplacement, DEADLOCK } from '../../../base/domain/evidence/deadlock.ts';
import { endText } from '../../../base/domain/runtime/clock.ts';
import type { Guard } from '../guard.ts';
import { isHarmlessLeakCure } from '../harmless-cure.ts';
import { workloadText } from '../object-names.ts';
import { platformRefusal } from '../platform-victim.ts';
import { withFacts } from '../required-facts.ts';

/** Memory that grows because of a fault elsewhere is given this long to stop by itself. */
const LEAK_WAITS_MS = 600_000;

const ofPlatform = (input: Parameters<typeof platformRefusal>[0]): Verdict | null => {
  const refusal = platformRefusal(input);
  return refusal && { kind: 'Refuse', ...refusal };
};

/** Refuses to act on a victim: its new pods would meet the same fault, with cold caches. */
export const notInhibited: Guard<'notInhibited'> = {
  id: 'notInhibited',
  title:
    'Is the workload free of a confidently diagnosed root cause elsewhere, and of a fault of the platform or a deadlock that explains its symptoms, or does the pod hold a lock or belong to a call cycle, or has growing memory whose cure keeps every ready replica waited for ten minutes?',
  check: (input) =>
    ofPlatform(input) ??
    withFacts({ cause: input.cause }, ({ cause: found }) => {
      const { plan, isDeadlockVictim, nowMs } = input;
      const { target, diagnosis, step } = plan;
      const isForSymptom = diagnosis.evidence.symptom !== undefined && diagnosis.cause !== DEADLOCK;
      if (isDeadlockVictim && isForSymptom && isReplacement(step.action)) {
        const message = `the symptoms of ${workloadText(target.workload)} come from a deadlock, for which only its blocker is restarted`;
        return { kind: 'Refuse', reason: 'Inhibited', message };
      }
      // The diagnosis blames what the waiters wait in: the database, or the other side of the cycle.
      if (blocksReplacement(diagnosis.evidence.deadlock)) return PASS;
      if (found === null || !found.isConfirmed || isCauseIn(found, target.workload.uid))
        return PASS;

      const message = `${workloadText(target.workload)} is affected by ${found.party.name} (${found.kind}), and is left alone while that lasts`;
      const refusal = { kind: 'Refuse', reason: 'Inhibited', message } as const;
      if (!isHarmlessLeakCure(input)) return refusal;
      const untilMs = found.onsetMs + LEAK_WAITS_MS;
      if (nowMs >= untilMs) return PASS;
      const limited = `${message}, at most until ${endText(untilMs)}`;
      return { ...refusal, message: limited, againInMs: untilMs - nowMs };
    }),
};
