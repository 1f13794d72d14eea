// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

/** Plays recorded telemetry and objects to a policy. */
export const backtest: Subcommand = {
  name: 'backtest',
  summary: 'Tell what a policy would have done, from recorded telemetry',
  examples: [
    [
      'What would it have done last week?',
      'backtest --policy policy.yaml --otlp telemetry/ --objects objects/',
    ],
    [
      'What does my change to it alter?',
      'backtest --policy new.yaml --against old.yaml --otlp otlp.jsonl --objects all.yaml',
    ],
  ],
  more: `No cluster is asked. Telemetry is what the Collector's file exporter writes, also rotated or packed. Objects are the
output of \`kubectl get ns,deploy,rs,sts,controllerrevisions,pods,svc,pdb -o yaml --show-managed-fields\`, taken at the end of the recording.
With -n the policy is tried in that namespace instead of its own.`,
  options: [
    ['--policy <path>', 'file or folder with policies and InvariantSpecs; - for standard input'],
    ['--otlp <paths...>', 'files or folders with the telemetry'],
    ['--objects <paths...>', 'files or folders with the output of kubectl get'],
    ['--against <path>', 'an earlier version of the policy, to compare with'],
  ],
  run: async (asked) => {
    // Loaded only here: it is most of the operator.
    const [{ questionOf }, { backtest: played }, { printReport }] = await Promise.all([
      import('../backtest/question.ts'),
      import('../../backtest/backtest.ts'),
      import('../backtest/report.ts'),
    ]);
    const data = await played(await questionOf(asked));
    return { data, print: (page) => printReport(page, data) };
  },
};
