// SPDX-License-Identifier: Apache-2.0

import { UNAVAILABLE_DEFAULTS } from '../../api/unavailable.ts';
import { WATCHED_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { counted } from '../../base/domain/text/format.ts';
import { HomeostatError } from '../../base/errors.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import type { ScanReport } from '../../offline/scan/report.ts';
import { scan } from '../../offline/scan/scan.ts';
import type { Source } from '../../offline/scan/source.ts';
import { withClusterFlags } from '../cluster-flags.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { clusterSource, scopeOf } from './cluster-source.ts';
import { readSaved } from './files.ts';
import type { SavedObjects } from './saved-objects.ts';
import { HOW_TO_SAVE } from './saved-text.ts';
import { printReport } from './text.ts';

interface Options {
  readonly filename?: readonly string[];
  readonly at?: string;
  readonly after?: string;
  readonly logs?: boolean;
  readonly workloadsOnly?: boolean;
}

const CODES = { NoProblems: EXIT.fine, Problems: EXIT.finding, Inconclusive: EXIT.inconclusive };
const HINTS: Readonly<Record<number, string>> = {
  401: '; your credentials may have expired: log in again',
  403: '; use -n with a namespace in which you have the role view',
};

const afterMsOf = ({ after }: Options, otherwise: string = UNAVAILABLE_DEFAULTS.after): number => {
  try {
    return after === '0' ? 0 : durationMs(after ?? otherwise);
  } catch (error) {
    throw new Failure(EXIT.usage, `--after ${(error as Error).message}`);
  }
};

/** A wait that the user has chosen also applies to the states that get a longer one by default. */
const choicesOf = (options: Options) => ({
  workloadsOnly: options.workloadsOnly,
  settleMs: options.after === undefined ? undefined : afterMsOf(options),
});

const timeOf = (text: string, { now }: Asked): number => {
  if (text.toLowerCase() === 'now') return now;
  if (/^\d{4}-\d\d-\d\d[T ]\d/.test(text) && Date.parse(text) > 0) return Date.parse(text);
  throw new Failure(
    EXIT.usage,
    `--at ${text} is not a time: write now, or such as 2026-03-01T14:00:00Z`,
  );
};

const limited = (source: Source, { logs }: Options): Source =>
  logs === false ? { ...source, log: undefined } : source;

/** @throws ApiError, Failure */
export const scanCluster = async (asked: Asked): Promise<ScanReport> => {
  const afterMs = afterMsOf(asked.options);
  const cluster = await asked.cluster();
  const { isNarrowed, ...scope } = await scopeOf(cluster, asked);
  // The role `view` covers a custom kind only if its chart says so.
  const builtIn = WATCHED_KINDS.filter(({ group }) => !group.includes('.'));
  const needs = ['services', ...builtIn.map(({ resource }) => resource)];
  const source = limited(clusterSource(cluster, asked.progress), asked.options);
  const report = await scan(source, { ...scope, ...choicesOf(asked.options), afterMs, needs });
  const others = isNarrowed ? [{ what: 'other namespaces', why: 'no permission' }] : [];
  return { ...report, unseen: [...others, ...report.unseen] };
};

/** @throws Failure if the files had nothing to evaluate */
const expectObjects = (
  report: ScanReport,
  saved: SavedObjects,
  options: Options,
  faults: readonly string[],
): void => {
  const { namespace } = report.scanned;
  const others =
    options.workloadsOnly || saved.manifests > 0
      ? 0
      : Math.min(saved.withStatus, report.scanned.otherObjects);
  if (report.scanned.workloads + report.problems.length + report.notes.length + others === 0) {
    const what =
      saved.manifests > 0
        ? 'manifests without a status, which do not say what runs'
        : `no pods or workloads${namespace ? ` of namespace ${namespace}` : ''}`;
    throw new Failure(EXIT.usage, faults[0] ?? `the input has ${what}: ${HOW_TO_SAVE}`);
  }
};

const scanFiles = async (asked: Asked, paths: readonly string[]): Promise<ScanReport> => {
  const options: Options = asked.options;
  const namespace = (!asked.allNamespaces && asked.namespace) || undefined;
  const atMs = options.at === undefined ? undefined : timeOf(options.at, asked);
  const mayBeLater = atMs === undefined;
  // A pod that is stuck writes no timestamps, so the newest one may be the start of its failure.
  const afterMs = afterMsOf(options, mayBeLater ? '0s' : undefined);
  const { saved, faults, errors } = await readSaved(paths, namespace, asked.progress);
  const nowMs = Math.max(atMs ?? 0, saved.newestMs);
  const report = await scan(limited(saved, options), {
    namespace,
    nowMs,
    afterMs,
    mayBeLater,
    ...choicesOf(options),
    needs: ['pods'],
  });
  expectObjects(report, saved, options, [
    ...faults,
    ...saved.skipped.map(({ what, why }) => `${what} was skipped: ${why}`),
  ]);
  const skipped = [...faults.map((why) => ({ what: 'a file', why })), ...saved.skipped];
  if (saved.manifests > 0)
    skipped.push({ what: counted(saved.manifests, 'object'), why: 'no status' });
  const isOpen =
    (skipped.length > 0 || errors.some(({ isFatal }) => isFatal)) &&
    report.verdict === 'NoProblems';
  return {
    ...report,
    ...(isOpen && { verdict: 'Inconclusive' }),
    unseen: [
      ...skipped,
      ...errors.map(({ text }) => ({ what: 'what kubectl could not get', why: text })),
      ...report.unseen,
    ],
  };
};

const withFlags = (report: ScanReport, flags: readonly string[] = []): ScanReport => ({
  ...report,
  problems: report.problems.map((each) => ({
    ...each,
    fix: {
      ...each.fix,
      commands: each.fix.commands.map((line) => withClusterFlags(line, flags)),
    },
    inspect: { command: [each.inspect.command, ...flags].join(' ') },
  })),
});

const answerOf = (data: ScanReport, context: string | null): Answer => ({
  data,
  code: CODES[data.verdict],
  print: (page, isWide) => printReport(page, data, { context, isWide }),
});

export const runScan = async (asked: Asked): Promise<Answer> => {
  const { filename, at }: Options = asked.options;
  if (filename) return answerOf(await scanFiles(asked, filename), null);
  if (at) throw new Failure(EXIT.usage, '--at says when files were saved: use it with -f');
  const report = await scanCluster(asked).catch((error: unknown) => {
    if (error instanceof Failure && error.cause instanceof HomeostatError)
      throw new Failure(
        error.code,
        `${error.message}. Without a cluster, use scan -f FILE, or try demo --ui`,
        error.cause,
      );
    if (!(error instanceof ApiError) || error.code === 0) throw error;
    // For a script, 1 must mean that something is broken.
    throw new Failure(
      EXIT.unreachable,
      `cannot list pods: ${error.message}${HINTS[error.code] ?? ''}`,
    );
  });
  return answerOf(withFlags(report, asked.clusterFlags), (await asked.cluster()).context);
};
