// SPDX-License-Identifier: Apache-2.0
/** Lists reasons, flags, exit codes, metrics, labels and annotations from the tables that the code itself uses. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Option } from 'commander';
import { parse } from 'yaml';
import { GUARD_REASONS, RESULT_REASONS } from '../../../../src/base/domain/reasons/actions.ts';
import * as controllers from '../../../../src/base/domain/reasons/controllers.ts';
import { EVENT_REASONS } from '../../../../src/base/domain/reasons/events.ts';
import { RELEASE_REASONS } from '../../../../src/base/domain/reasons/releases.ts';
import * as status from '../../../../src/base/domain/reasons/status.ts';
import { ERRORS } from '../../../../src/base/errors.ts';
import { createMetrics } from '../../../../src/base/instrumentation/metrics.ts';
import { commands } from '../../../../src/cli/commands/index.ts';
import { EXIT } from '../../../../src/cli/exit.ts';
import { exitCodeOf } from '../../../../src/cli/gate/outcome.ts';
import { COMMON } from '../../../../src/cli/program.ts';
import { guards } from '../../../../src/control/safety/guards/index.ts';
import { flagOf, SETTINGS, variableOf } from '../../../../src/operator/config.ts';
import { counterNames, type HeldMetric } from '../../../../tools/generate/reference-metrics.ts';
import { telemetryAnswers } from '../json-fields.ts';

const ROOT = join(import.meta.dirname, '../../../..');
const readAll = (pattern: string): readonly string[] =>
  globSync(pattern, { cwd: ROOT }).map((file) => readFileSync(join(ROOT, file), 'utf8'));
const matches = (text: string, pattern: RegExp): readonly string[] =>
  [...text.matchAll(pattern)].map(([, match = '']) => match);

let source: string | undefined;
/** For names that have no table: string literals of the source. */
const literals = (pattern: RegExp): readonly string[] => {
  source ??= readAll('src/**/*.ts').join('\n');
  return matches(source, pattern);
};

/** Every reason, phase, state, verdict and guard, by where it appears. */
export const reasonEntries = (): readonly string[] => [
  ...Object.entries({
    refusal: GUARD_REASONS,
    'HealingAction phase': status.ACTION_PHASES,
    'HealingAction reason': RESULT_REASONS,
    'HealingAction suspension': status.RESUME_REASONS,
    'Incident state': status.INCIDENT_STATE_MEANINGS,
    'Incident reason': status.INCIDENT_REASONS,
    'ReplicaHold reason': controllers.SCALING_REASONS,
    'QuorumGroup reason': controllers.QUORUM_REASONS,
    'QuorumGroup verdict': controllers.QUORUM_VERDICTS,
    'ReleaseVerdict reason': RELEASE_REASONS,
    Event: EVENT_REASONS,
  }).flatMap(([where, table]) => Object.keys(table).map((name) => `${where} ${name}`)),
  ...Object.entries(status.CONDITION_REASONS).flatMap(([kind, table]) =>
    Object.keys(table).map((name) => `${kind} condition ${name}`),
  ),
  ...guards.map(({ id }) => `guard ${id}`),
];

const optionEntries = (command: string, option: Option): readonly string[] => {
  const value = option.required ? ' <value>' : option.optional ? ' [value]' : '';
  return [
    ...[option.long, option.short].flatMap((flag) => (flag ? `${command} ${flag}${value}` : [])),
    ...(option.argChoices ?? []).map((choice) => `${command} ${option.long}=${choice}`),
  ];
};

/** Flags, variables and defaults of the operator; arguments, flags and variables of the subcommands. */
export const flagEntries = (): readonly string[] => [
  ...(Object.keys(SETTINGS) as (keyof typeof SETTINGS)[]).map(
    (name) =>
      `operator ${flagOf(name)} ${variableOf(name)} default ${JSON.stringify(SETTINGS[name].default)}`,
  ),
  ...matches(readAll('src/operator/command.ts').join(), /'(--[a-z-]+)'/g).map(
    (flag) => `operator ${flag}`,
  ),
  ...COMMON.flatMap((option) => optionEntries('*', option)),
  ...commands.flatMap(({ name, args = '', options = [], hasSarif }) => [
    name,
    ...matches(args, /([<[].*?[>\]])/g).map(
      (each, at) => `${name} argument ${at + 1} ${each.replace(/[^<[\]>.]+/, 'value')}`,
    ),
    ...(hasSarif ? [`${name} --output=sarif`] : []),
    ...options.flatMap(([flags]) => optionEntries(name, new Option(flags))),
  ]),
  ...literals(/\benv(?:ironment)?(?:\[|, )'([A-Z_]+)'/g).map((name) => `variable ${name}`),
  ...literals(/'([A-Z]+_PROXY)'/g).map((name) => `variable ${name}`),
];

/** Exit codes of the subcommands and of the operator, and what `gate` exits with for each result. */
export const exitCodeEntries = (): readonly string[] => [
  ...Object.entries(EXIT).map(([name, code]) => `subcommand ${name}: ${code}`),
  ...Object.entries(ERRORS).map(([name, { exitCode }]) => `operator ${name}: ${exitCode}`),
  ...['Good', 'Bad', 'Pending', 'Inconclusive'].flatMap((verdict) =>
    Object.keys(RELEASE_REASONS).map((reason) => {
      const code = (allows: boolean) => exitCodeOf({ verdict, reason } as never, allows);
      return `gate ${verdict} ${reason}: ${code(false)}, with --allow-no-traffic ${code(true)}`;
    }),
  ),
];

/** Metrics of `/metrics` and `/telemetry/metrics` with their types and labels, and the chart's alerts. */
export const metricEntries = async (): Promise<readonly string[]> => {
  const own = createMetrics().registry.getMetricsAsArray() as unknown as readonly HeldMetric[];
  const [[, traces] = ['', '']] = await telemetryAnswers(['metrics']);
  return [
    ...own
      .filter(({ name }) => name.startsWith('homeostat_'))
      .flatMap((metric) => [
        `${metric.name} ${metric.constructor.name.toLowerCase()}`,
        ...metric.labelNames.map((label) => `${metric.name} label ${label}`),
      ]),
    ...counterNames().map((name) => `homeostat_telemetry_count counter=${name}`),
    ...matches(traces, /^# TYPE (.*)$/gm),
    ...[...traces.matchAll(/^(\w+)\{(.*)\}/gm)].flatMap(([, name, labels = '']) =>
      matches(labels, /(\w+)="/g).map((label) => `${name} label ${label}`),
    ),
    ...readAll('charts/homeostat/files/*alerts.yaml')
      .flatMap((text) => parse(text) as readonly { readonly alert: string }[])
      .map(({ alert }) => `alert ${alert}`),
  ];
};

/** Keys of the labels and annotations that Homeostat reads or writes. */
export const labelEntries = (): readonly string[] =>
  literals(/'(\w+\.homeostat\.dev\/[\w-]*|homeostat\.dev\/(?!v\d|invariantspecs)[\w-]+)'/g);
