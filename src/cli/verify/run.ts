// SPDX-License-Identifier: Apache-2.0
/** Runs `verify`: reads the input, checks each object and then all together, and chooses the exit code. */
import { durationSchema } from '../../api/scalars.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { objectText } from '../../control/verify/finding.ts';
import { manifestOf } from '../../control/verify/manifest.ts';
import { type Budget, checkManifests } from '../../control/verify/report.ts';
import { isRulesAlone } from '../../control/verify/unchecked.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { EXIT, type ExitCode, Failure } from '../exit.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { readClusterObjects } from './cluster-objects.ts';
import { readManifests } from './documents.ts';
import { byPlace, locate, type Result, type Strictness } from './result.ts';
import { sarifOf } from './sarif.ts';
import { printResult } from './text.ts';
import { verifyObjects } from './verify.ts';

/** Parses the limits. The time counts from the call of the result, so that slow input does not use it up. */
const budgetOf = ({ maxStates = '200000', timeout = '2m' }: Asked['options']): (() => Budget) => {
  if (!/^[1-9][0-9]{0,6}$/.test(String(maxStates)))
    throw new Failure(EXIT.usage, '--max-states must be a whole number from 1 to 9999999');
  if (!durationSchema.safeParse(timeout).success)
    throw new Failure(EXIT.usage, '--timeout must be a duration, such as 30s or 5m');
  return () => {
    const untilMs = systemClock.monoMs() + durationMs(String(timeout));
    return { maxStates: Number(maxStates), isOverdue: () => systemClock.monoMs() >= untilMs };
  };
};

const readInput = async ({ args, options, cluster, allNamespaces }: Asked) => {
  if ((options['cluster'] === true) === args.length > 0)
    throw new Failure(EXIT.usage, 'give either files and directories, or --cluster');
  return args.length > 0
    ? { ...(await readManifests(args)), unread: [] }
    : readClusterObjects(await cluster(), allNamespaces);
};

/** Returns whether the result is inconclusive only because workloads are kept elsewhere. */
const lacksOnlyWorkloads = ({ unchecked, unread, workloads }: Result): boolean =>
  unchecked.length > 0 &&
  unchecked.every(({ cause }) => cause === 'SelectsNothing') &&
  unread.length === 0 &&
  !workloads.some(({ isCutShort }) => isCutShort);

const exitCodeOf = (result: Result, { isStrict, areGapsAccepted }: Strictness): ExitCode => {
  const { faults, verdict } = result;
  if (faults.length > 0) return EXIT.finding;
  if (!isStrict || verdict === 'Holds') return EXIT.fine;
  if (verdict === 'Violated') return EXIT.finding;
  return areGapsAccepted ? EXIT.fine : EXIT.inconclusive;
};

/** Checks the objects that `read` returns. */
export const verifyInput = async (
  asked: Asked,
  read: typeof readInput,
): Promise<Answer & { readonly data: Result }> => {
  const startBudget = budgetOf(asked.options);
  const { files, objects, faults, unread } = await read(asked);
  const sources = objects.map((each) => ({ ...each, ...manifestOf(each.raw, asked.namespace) }));
  const allowed = String(asked.options['allowedProviderNamespaces'] ?? '').split(/\s*,\s*/);
  const circumstances = {
    nowMs: asked.now,
    operatorNamespace: DEFAULT_PLACE,
    allowedProviderNamespaces: allowed,
  };
  const isPartial = files === 0 && !asked.allNamespaces;
  const report = checkManifests(sources, { ...circumstances, isPartial }, startBudget());
  const allFaults = [...faults, ...verifyObjects(objects, allowed)].toSorted(byPlace);
  const isWhole = allFaults.length === 0 && unread.length === 0;
  const result: Result = {
    files,
    objects: objects.length,
    faults: allFaults,
    ...report,
    ...locate(report, sources),
    verdict: report.verdict === 'Holds' && !isWhole ? 'Inconclusive' : report.verdict,
    isRulesAlone:
      isRulesAlone(sources) &&
      unread.length === 0 &&
      !report.workloads.some(({ isCutShort }) => isCutShort),
    unread,
  };
  const strictness = {
    isStrict: asked.options['strict'] === true,
    areGapsAccepted:
      result.isRulesAlone ||
      (asked.options['allowAbsentWorkloads'] === true && lacksOnlyWorkloads(result)),
  };
  const placeOf = (object: string) =>
    sources.find(({ id }) => objectText(id) === object)?.placeOf([]) ?? { file: object, line: 0 };
  const code = exitCodeOf(result, strictness);
  return {
    data: result,
    sarif: () => sarifOf(result, strictness, placeOf, sources[0]?.placeOf([]) ?? placeOf('')),
    code,
    print: (page, isWide) => {
      printResult(page, result, isWide);
      if (code === EXIT.inconclusive && lacksOnlyWorkloads(result))
        page.line({ faint: 'If these workloads are kept elsewhere, add --allow-absent-workloads' });
    },
  };
};

/** Answers the subcommand. */
export const runVerify = (asked: Asked): Promise<Answer> => verifyInput(asked, readInput);
