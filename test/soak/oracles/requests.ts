// SPDX-License-Identifier: Apache-2.0
/** What is offered for approval. */
import { type Oracle, resultOf, timeOf } from './oracle.ts';

/** A request would end a fault that is present. An intended change is no fault. */
export const helpful: Oracle = {
  name: 'Helpful requests',
  share: 0.85,
  check: ({ recorder, episode }) =>
    [...recorder.requests.values()].map(({ atS, helps, object: { spec } }) => {
      const about = Object.keys(spec.action).join();
      return {
        about,
        ...resultOf(helps, episode.reverts ? null : 'without revert'),
        message: `the ${about} of ${spec.workload.name} that was offered at ${timeOf(atS)} would end no fault: ${spec.approvalReason}`,
      };
    }),
};

const MISTAKES = ['bad-change', 'bad-deploy', 'hooked-deploy', 'stateful-deploy'];
const SOUND = ['waiting-image', 'slow-image'];

/** A mistake is undone before its author does so, whatever else happens and whichever telemetry there is. */
export const healedChanges: Oracle = {
  name: 'Healed changes',
  share: 0.85,
  check: ({ schedule, recorder }) =>
    schedule
      .filter(({ kind, variant }) => MISTAKES.includes(kind) && !SOUND.includes(variant))
      .map(({ index, variant, service, atS }) => {
        const cure = recorder.actions.find(({ ends }) => ends.includes(index));
        return {
          about: variant,
          result: cure ? 'passed' : 'failed',
          message: `the change (${variant}) of ${service} at ${timeOf(atS)} was not undone`,
          ...(cure && { afterS: cure.atS - atS }),
        };
      }),
};
