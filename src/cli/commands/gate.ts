// SPDX-License-Identifier: Apache-2.0
import { DEFAULT_TIMEOUT } from '../defaults.ts';
import type { Subcommand } from '../subcommand.ts';

/** Waits for the verdict on a release. */
export const gate: Subcommand = {
  name: 'gate',
  args: '<workload> [name]',
  summary: 'Wait for the verdict on a release, and fail unless it is good',
  examples: [
    ['Fail a CI job if the release of web is bad', 'gate deploy/web -n shop --timeout 10m'],
    ['Check the canary of an Argo Rollout', 'gate rollout/web'],
    ['Let a release pass that gets too few requests', 'gate sts/db --allow-no-traffic'],
  ],
  more: `Waits for the verdict on the workload's current template, and stays with that release if another one follows.
Exit codes: 0, the release is good. 1, it is bad or was rolled back. 3, the workload, a permission, a policy or the operator is missing.
4, there was not enough traffic to compare. 5, there is no verdict for another reason.`,
  options: [
    ['--timeout <duration>', `how long to wait; 0 checks once (default: ${DEFAULT_TIMEOUT})`],
    ['--revision <revision>', 'revision to wait for instead of the current one'],
    ['--allow-no-traffic', 'exit with 0 if the comparison ends without enough traffic'],
  ],
  run: async (asked) => (await import('../gate/run.ts')).runGate(asked),
  complete: async (asked) => (await import('../workload.ts')).workloadNames(await asked.cluster()),
};
