// SPDX-License-Identifier: Apache-2.0

import type { HealingPolicy } from '../../../api/healing-policy.ts';
import { isUndo } from '../../../base/domain/actions/action-traits.ts';
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import { isLasting } from '../../../base/domain/evidence/deadlock.ts';
import { endText, type UnixMs } from '../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { Guard } from '../guard.ts';
import { isHarmlessLeakCure } from '../harmless-cure.ts';
import { withFacts } from '../required-facts.ts';
import { activeStorm, type Population, stormCooldownEndMs } from '../storm-state.ts';

/** The target is one of the population, so an empty one was not read properly. */
const isPlausible = ({ total, healthy }: Population): boolean =>
  Number.isInteger(total) &&
  Number.isInteger(healthy) &&
  total > 0 &&
  healthy >= 0 &&
  healthy <= total;

const verdictOn = (
  policy: HealingPolicy,
  population: Population,
  { hasCooldown, nowMs }: { readonly hasCooldown: boolean; readonly nowMs: UnixMs },
): Verdict => {
  const refuse = (why: string, untilMs: UnixMs): Verdict => ({
    kind: 'Refuse',
    reason: 'StormActive',
    message: `${why} until ${endText(untilMs)}`,
    againInMs: untilMs - nowMs,
  });
  const { cooldown } = policy.spec.safety.storm;
  const storm = activeStorm(policy, population, nowMs);
  if (storm !== null) {
    const untilMs = storm.endsAtMs + (hasCooldown ? durationMs(cooldown) : 0);
    return refuse(`${storm.message}; the action waits for them, at most`, untilMs);
  }
  const cooledMs = hasCooldown ? stormCooldownEndMs(policy, nowMs) : null;
  if (cooledMs === null) return PASS;
  return refuse(
    `many pods were unhealthy a short time ago, and \`spec.safety.storm.cooldown\` is ${cooldown}: the action waits`,
    cooledMs,
  );
};

/** Refuses while so many pods newly fail that healing one by one would add to the trouble. */
export const noStorm: Guard<'noStorm'> = {
  id: 'noStorm',
  title:
    'Is the number of newly unhealthy pods within the storm threshold, and has the cooldown after the last storm passed?',
  check: (input) => {
    const { nowMs, plan, policy, population } = input;
    return withFacts({ policy, population }, (known) => {
      const { total, healthy } = known.population;
      // Its population is without those that it is to cure, and the storm that is remembered may be theirs.
      const isCure =
        isUndo(plan.step.action) ||
        (plan.trial ?? plan.rule) !== undefined ||
        isLasting(plan.diagnosis.evidence.deadlock);
      if (isCure && total === 0) return PASS;
      // A bad release can come during the outage of something else. Whether it has is for the approver to decide.
      if (isUndo(plan.step.action) && plan.needsApproval && !plan.rule) return PASS;
      if (!isPlausible(known.population)) {
        return { kind: 'Unknown', missing: `health of the policy's pods (${healthy} of ${total})` };
      }
      const hasCooldown = !isCure && !isHarmlessLeakCure(input);
      return verdictOn(known.policy, known.population, { hasCooldown, nowMs });
    });
  },
};
