// SPDX-License-Identifier: Apache-2.0

import { DEFAULT_PLACE } from '../defaults.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Asked, Subcommand } from '../subcommand.ts';

const FOR_HISTORY = ['initial', 'failedCas'];
const FOR_RECORDING = ['otlp', 'objects', 'from', 'to'];
const FOR_LIVE = ['for', 'operator'];
const FOR_WORKLOAD = [...FOR_RECORDING, ...FOR_LIVE, 'workers', 'connections', 'pnml'];

const refuse = ({ options }: Asked, names: readonly string[], what: string): void => {
  const flag = names.find((name) => options[name] !== undefined)?.replace('Cas', '-cas');
  if (flag !== undefined)
    throw new Failure(EXIT.usage, `--${flag} does not apply to ${what}: omit it`);
};

/** Searches a workload's traces for possible deadlocks, or a history for consistency violations. */
export const analyze: Subcommand = {
  name: 'analyze',
  args: '[workload]',
  summary: 'Find possible deadlocks in a workload, or check a history for linearizability',
  examples: [
    ['Can concurrent requests deadlock this workload?', 'analyze checkout -n shop'],
    ['The same from a recording', 'analyze checkout --otlp telemetry/'],
    ['Is this Jepsen history linearizable?', 'analyze --history history.edn'],
  ],
  more: `A workload is observed through the operator, which requires permission to port-forward to it. With --otlp or --history no
cluster is needed. Nothing is changed. Exit code 1 means that something was found, and 4 that the result is inconclusive.`,
  options: [
    ['--for <duration>', 'how long to observe a live workload (default: 1m)'],
    [
      '--operator <place>',
      `namespace of the operator, or the URL of its query port (default: ${DEFAULT_PLACE})`,
    ],
    ['--otlp <paths...>', "files or directories with the output of the Collector's file exporter"],
    [
      '--objects <paths...>',
      'output of kubectl get; without it, each service is taken to be a Deployment',
    ],
    ['--from <time>', 'ignore recorded requests that start before this time (RFC 3339)'],
    ['--to <time>', 'ignore recorded requests that start after this time'],
    ['--workers <count>', 'requests that one pod of the workload serves at once'],
    [
      '--connections <count>',
      "size of the workload's connection pools; from their metrics by default",
    ],
    ['--pnml <file>', 'write the Petri net to this file'],
    [
      '--history <file>',
      'register or key-value history: Jepsen EDN or log, or JSON lines; - for standard input',
    ],
    ['--initial <value>', 'value of every key before its first write; absent by default'],
    [
      '--failed-cas <meaning>',
      'mismatch (the value was not the expected one; the default for logs) or ignore',
    ],
    [
      '--budget <count>',
      'markings of a net, or steps for a history, after which the result is inconclusive',
    ],
  ],
  run: async (asked) => {
    const { args, options } = asked;
    if ((args.length === 0) === (options['history'] === undefined))
      throw new Failure(EXIT.usage, 'specify either a workload or --history');
    if (args.length === 0) {
      refuse(asked, FOR_WORKLOAD, '--history');
      return (await import('../analyze/history.ts')).analyzeHistory(asked);
    }
    refuse(asked, FOR_HISTORY, 'a workload');
    if (options['otlp'] === undefined) refuse(asked, FOR_RECORDING, 'a live workload');
    else refuse(asked, FOR_LIVE, 'a recording');
    return (await import('../analyze/workload.ts')).analyzeWorkload(asked);
  },
};
