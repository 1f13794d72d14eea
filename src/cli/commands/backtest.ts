// SPDX-License-Identifier: Apache-2.0
import { EXIT, Failure } from '../exit.ts';
import { PROMETHEUS_OPTIONS } from '../prometheus/options.ts';
import type { Answer, Asked, Subcommand } from '../subcommand.ts';
import { consoleOptionsOf, RECORDING_OPTIONS, wantsConsole } from '../ui/options.ts';

const openConsole = async (asked: Asked, notes: readonly string[]): Promise<Answer> => {
  const options = consoleOptionsOf(asked);
  if (asked.options['against'] !== undefined)
    throw new Failure(EXIT.usage, '--ui shows one version of a policy: omit --against');
  const [{ questionOf }, { replayForConsole, serveRecordings }] = await Promise.all([
    import('../backtest/question.ts'),
    import('../ui/recording.ts'),
  ]);
  const replayed = await replayForConsole(await questionOf(asked, notes), {
    name: 'backtest',
    title: 'Backtest',
    description: `The recording, replayed against ${String(asked.options['policy'])}.`,
  });
  return serveRecordings([replayed], asked.program, options);
};

const replay = async (asked: Asked, notes: readonly string[] = []): Promise<Answer> => {
  if (wantsConsole(asked)) return openConsole(asked, notes);
  // Loaded only here: it is most of the operator.
  const [{ questionOf }, { backtest: played }, { printReport }] = await Promise.all([
    import('../backtest/question.ts'),
    import('../../offline/backtest/backtest.ts'),
    import('../backtest/report.ts'),
  ]);
  const data = await played(await questionOf(asked, notes));
  return { data, print: (page) => printReport(page, data) };
};

/** Plays recorded telemetry and objects to a policy. */
export const backtest: Subcommand = {
  name: 'backtest',
  summary: 'Show what a policy would have done, using recorded telemetry',
  examples: [
    [
      'Replay last week against a policy',
      'backtest --policy policy.yaml --otlp telemetry/ --objects objects/',
    ],
    [
      'Replay it from Prometheus',
      'backtest --policy policy.yaml --prometheus http://localhost:9090 --since 7d --objects all.yaml -n shop',
    ],
    [
      'Explore the replay in the web console',
      'backtest --ui --policy policy.yaml --otlp telemetry/ --objects objects/',
    ],
    [
      'Compare two versions of a policy',
      'backtest --policy new.yaml --against old.yaml --otlp otlp.jsonl --objects all.yaml',
    ],
  ],
  more: `No cluster is needed. Telemetry is the output of the Collector's file exporter, which may be rotated or compressed. Objects are the
output of \`kubectl get ns,deploy,rs,sts,ds,controllerrevisions,cj,jobs,pods,svc,ing,pdb -o yaml --show-managed-fields\`, taken at the end of the recording.
Without --objects, each service is taken to be a Deployment.
With -n, the policy is tried in that namespace instead of its own.`,
  options: [
    ['--policy <path>', 'file or directory with policies and InvariantSpecs; - for standard input'],
    [
      '--otlp <paths...>',
      'files or directories with the telemetry; optional if the objects are a watch',
    ],
    ...PROMETHEUS_OPTIONS,
    ['--objects <paths...>', 'files or directories with the output of kubectl get'],
    ['--declared-metrics <path>', "the chart's values file, from which declaredMetrics is read"],
    ['--against <path>', 'an earlier version of the policy, to compare with'],
    ...RECORDING_OPTIONS,
  ],
  run: async (asked) => {
    if (asked.options['prometheus'] === undefined) return replay(asked);
    if (asked.options['otlp'] !== undefined)
      throw new Failure(EXIT.usage, 'give --otlp or --prometheus, not both');
    const [{ namespacesToRead }, { withPastTelemetry }] = await Promise.all([
      import('../backtest/question.ts'),
      import('../prometheus/past.ts'),
    ]);
    return withPastTelemetry(asked, await namespacesToRead(asked), replay);
  },
};
