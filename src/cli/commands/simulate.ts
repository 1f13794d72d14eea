// SPDX-License-Identifier: Apache-2.0
import { readFile, writeFile } from 'node:fs/promises';
import { EXIT, Failure } from '../exit.ts';
import { PROMETHEUS_OPTIONS } from '../prometheus/options.ts';
import type { Asked, Subcommand } from '../subcommand.ts';

const demandOf = async (asked: Asked): Promise<Uint8Array> => {
  const { trace } = asked.options;
  if (typeof trace !== 'string') return (await import('../prometheus/past.ts')).pastDemand(asked);
  return readFile(trace).catch((error: Error) => {
    throw new Failure(EXIT.usage, `${trace} cannot be read: ${error.message}`);
  });
};

/** Plays a recorded demand against Homeostat and the autoscalers that people have. */
export const simulate: Subcommand = {
  name: 'simulate',
  summary: 'Compare Homeostat, an HPA and Knative on recorded demand',
  examples: [
    ['Replay last week from a Grafana CSV export', 'simulate --trace demand.csv --pod-rate 50'],
    [
      'Read it from Prometheus',
      'simulate --prometheus http://localhost:9090 -n shop --workload deployment/web --pod-rate 50',
    ],
    [
      'Replay it with the settings of a policy',
      'simulate --trace demand.csv --policy policy.yaml --duration 80ms',
    ],
    [
      'With slow pods, and an SLO of one second',
      'simulate --trace demand.csv --pod-rate 8 --duration 300ms --start 3m --goal 1s',
    ],
  ],
  more: `No cluster is needed. The chart shows demand, replicas and latency. The file needs a column of times and one of requests
per second; the pod rate is the most that one pod can serve, as measured by a load test. A policy provides the SLO, bounds,
startup time and behavior; an HPA or ScaledObject in the same file provides its bounds and CPU target. Flags override both.`,
  options: [
    ['--trace <file>', 'CSV file with the demand'],
    ...PROMETHEUS_OPTIONS,
    ['--workload <kind/name>', 'with --prometheus, whose requests to read'],
    ['--policy <file>', 'manifest of a policy with the autoscale action'],
    [
      '--pod-rate <number>',
      'requests per second that one pod can serve; required without a policy',
    ],
    ['--column <name>', 'column with the request rate, if there are several'],
    ['--duration <time>', 'duration of a request on an idle pod; 100ms by default'],
    ['--start <time>', 'time from pod creation to Ready; 1m by default'],
    ['--goal <time>', 'latency target for 95% of requests; 500ms by default'],
    ['--replicas <min-max>', 'minimum and maximum replicas; 1-100 by default'],
    ['--hpa <percent>', 'CPU target of the HPA; 70 by default'],
    ['--alone', "let Homeostat set the replicas directly instead of raising the HPA's minimum"],
    ['--svg <file>', 'output file for the chart; simulation.svg by default'],
  ],
  run: async (asked) => {
    const { options } = asked;
    const [file, other] = [options['trace'], options['prometheus']].filter(Boolean);
    if (file === undefined) throw new Failure(EXIT.usage, '--trace is required, or --prometheus');
    if (other !== undefined)
      throw new Failure(EXIT.usage, 'give --trace or --prometheus, not both');
    // Loaded only here: no other subcommand needs them.
    const { settingsOf } = await import('../simulate/settings.ts');
    const { printScores } = await import('../simulate/scores.ts');
    const settings = await settingsOf(asked);
    const bytes = await demandOf(asked);
    const [{ simulate: played }, { TraceError }] = await Promise.all([
      import('../../offline/simulate/autoscale.ts'),
      import('../../offline/simulate/scaling/trace/figures.ts'),
    ]);
    try {
      const { trace, contestants, svg } = played({ file: bytes, ...settings });
      const picture = String(options['svg'] ?? 'simulation.svg');
      await writeFile(picture, svg).catch((error: Error) => {
        const why = `cannot write the chart: ${error.message}`;
        throw new Failure(EXIT.usage, `${why}; use --svg to choose another file`);
      });
      return {
        data: { column: trace.name, notes: trace.notes, settings, contestants, picture },
        print: (page) => {
          for (const note of trace.notes) page.beside(2, [{ warn: '! ' }], note);
          printScores(page, settings, contestants);
          page.line(`Chart written to ${picture}`);
        },
      };
    } catch (error) {
      if (error instanceof TraceError) throw new Failure(EXIT.usage, `${file}: ${error.message}`);
      throw error;
    }
  },
};
