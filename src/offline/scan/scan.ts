// SPDX-License-Identifier: Apache-2.0
/** Finds what is broken in a set of objects: reads them, evaluates each workload, then reads more about the broken ones. */

import type { ObjectName } from '../../base/domain/diagnosis/change.ts';
import { worstImpactFirst } from '../../base/domain/diagnosis/impact-level.ts';
import { isProgramFailure } from '../../base/domain/evidence/outage.ts';
import { objectText } from '../../base/domain/evidence/platform.ts';
import { redact } from '../../base/domain/text/redact.ts';
import { foldAlikeJobs } from '../../control/healing/detect/availability/alike-jobs.ts';
import { isPartOf } from '../../control/healing/detect/availability/services.ts';
import { SETTLE_MS } from '../../control/healing/detect/platform/finding.ts';
import { readDoubts } from './doubts.ts';
import { type Evaluated, evaluate, type Timing } from './evaluate.ts';
import { Inventory, keyOf, nameIn } from './inventory.ts';
import { notesOf } from './notes.ts';
import { inOrder } from './order.ts';
import { scanPlatform } from './platform.ts';
import { type Broken, impactOf, problemOf, withInvestigation } from './problem.ts';
import type { ScanProblem, ScanReport } from './report.ts';
import type { Source } from './source.ts';
import { strayRoutes } from './stray-routes.ts';
import { creatorsOf, subjectsIn } from './subjects.ts';

export interface ScanOptions extends Timing {
  /** Missing: all. */
  readonly namespace?: string | undefined;
  /** The objects may have been in this state for any time after `nowMs`. */
  readonly mayBeLater?: boolean;
  /** How long a state must have lasted that may be an ordinary step. */
  readonly settleMs?: number | undefined;
  readonly workloadsOnly?: boolean | undefined;
  /** Without one of these resources, finding nothing is inconclusive. */
  readonly needs: readonly string[];
}

/** Each costs a few requests. */
const MAX_DETAILED = 50;
const MAX_INVESTIGATED = 10;

/** A program often fails because of another workload, so the reasons that stand alone come first. */
const worstFirst = (a: Broken, b: Broken): number =>
  worstImpactFirst(impactOf(a).level, impactOf(b).level) ||
  Number(a.isLone) - Number(b.isLone) ||
  Number(isProgramFailure(a.finding.reason)) - Number(isProgramFailure(b.finding.reason)) ||
  a.finding.sinceMs - b.finding.sinceMs;

/** Events are read only for workloads that are not plainly well. */
const evaluateAll = async (inventory: Inventory, timing: Timing): Promise<readonly Evaluated[]> => {
  const subjects = [...inventory.namespaces]
    .flatMap((each) => subjectsIn(inventory, each))
    .sort((a, b) => (keyOf(a.workload.ref) < keyOf(b.workload.ref) ? -1 : 1));
  const wanted = new Map<string, Set<string>>();
  for (const subject of subjects) {
    const {
      finding,
      waiting,
      pods,
      workload: { ref },
    } = evaluate(inventory, subject, timing);
    // Only an Event says that the pods of a Job are refused.
    const isRunning = inventory.state.runsOf(ref)?.some(({ state }) => state === 'Active');
    const isWell = pods.every(({ facts, runsToCompletion }) => facts.ready || runsToCompletion);
    if (!finding && !waiting && !isRunning && isWell) continue;
    const uids = wanted.get(ref.namespace) ?? new Set();
    for (const uid of [
      ...pods.map(({ facts }) => facts.uid),
      ...creatorsOf(inventory, subject.workload),
    ])
      uids.add(uid);
    wanted.set(ref.namespace, uids.add(ref.uid));
  }
  for (const { ref, pending } of inventory.objects)
    if (pending && ref.kind !== 'Ingress')
      wanted.set(ref.namespace, (wanted.get(ref.namespace) ?? new Set<string>()).add(ref.uid));
  await inventory.readEvents(wanted);
  inventory.quoteMarks.addSubjects(subjects);
  await inventory.quoteMarks.readNamespaces(inventory.source, wanted.keys());
  return subjects.map((each) => evaluate(inventory, each, timing));
};

const brokenIn = ({ state }: Inventory, all: readonly Evaluated[]): readonly Broken[] => {
  const folded = foldAlikeJobs(all);
  const isLone = ({ workload: { ref }, pods }: Evaluated): boolean =>
    ref.kind === 'Pod' &&
    !pods.some(
      ({ facts }) =>
        facts.isStatic ||
        state
          .services()
          .some(
            ({ namespace, selector }) =>
              namespace === ref.namespace && isPartOf(selector, facts.labels),
          ),
    );
  return all
    .flatMap((each) => {
      const finding = folded.has(each.workload.ref.uid)
        ? folded.get(each.workload.ref.uid)
        : each.finding;
      return finding ? { ...each, finding, isLone: isLone(each) } : [];
    })
    .sort(worstFirst);
};

/** No change of a victim helps, least of all a rollback. */
const asVictim = (problem: ScanProblem, causedBy: ObjectName | undefined): ScanProblem =>
  causedBy === undefined
    ? problem
    : {
        ...problem,
        causedBy,
        change: problem.change && { ...problem.change, suspect: false },
        fix: { text: `fix ${objectText(causedBy)} first`, commands: [] },
        ifInstalled: { action: 'report', text: 'name that cause, and leave this workload alone' },
      };

const waitingIn = (all: readonly Evaluated[]): ScanReport['waiting'] =>
  all
    .flatMap(({ waiting, ready, workload: { ref, desiredReplicas: desired } }) =>
      waiting
        ? {
            workload: nameIn(ref),
            ready,
            desired,
            ...(waiting.reason && { reason: waiting.reason }),
            state: redact(waiting.state),
          }
        : [],
    )
    .sort((a, b) => Number(!a.reason) - Number(!b.reason) || a.ready - b.ready);

const describer = (inventory: Inventory, broken: readonly Broken[]) => {
  const programs = broken.filter(
    ({ finding: { reason } }) => isProgramFailure(reason) || reason === 'JobFailed',
  );
  if (programs.splice(MAX_INVESTIGATED).length > 0)
    inventory.unseen.set(
      'backends',
      `checked for the first ${MAX_INVESTIGATED} failing programs only`,
    );
  return async (each: Broken, index: number): Promise<ScanProblem> => {
    const problem = await problemOf(inventory, each, index < MAX_DETAILED);
    return programs.includes(each) ? withInvestigation(inventory, each, problem) : problem;
  };
};

export const scan = async (source: Source, options: ScanOptions): Promise<ScanReport> => {
  const {
    namespace,
    nowMs,
    afterMs,
    mayBeLater,
    needs,
    workloadsOnly,
    settleMs = SETTLE_MS,
  } = options;
  const inventory = new Inventory(source, nowMs);
  await inventory.read(namespace);
  if (!workloadsOnly) await inventory.readPlatform(namespace);
  const all = await evaluateAll(inventory, { nowMs, afterMs });
  const broken = brokenIn(inventory, all);
  const platform = workloadsOnly
    ? undefined
    : scanPlatform(inventory, all, { namespace, nowMs, afterMs, settleMs });
  const routes = strayRoutes(inventory, all, options);
  const doubts = await readDoubts(inventory, all, options);
  const describe = describer(inventory, broken);
  const ofWorkloads = await Promise.all(
    broken.map(async (each, index) =>
      asVictim(await describe(each, index), platform?.causes.get(each.workload.ref.uid)),
    ),
  );
  const problems = inOrder(
    [...(platform?.problems ?? []), ...ofWorkloads, ...routes.problems],
    platform?.served,
  );
  const { unseen } = inventory;
  if (broken.length > MAX_DETAILED)
    unseen.set('changes and logs', `read for the first ${MAX_DETAILED} problems only`);
  if (workloadsOnly) unseen.set('the platform and custom kinds', '--workloads-only');
  const isOpen =
    platform?.isOpen ||
    doubts.some(({ names }) => names.length > 0) ||
    needs.some((each) => unseen.has(each)) ||
    all.some(
      ({ waiting, ready }) =>
        waiting && (waiting.isFailing || (mayBeLater && ready === 0 && !waiting.isIntended)),
    );
  return {
    verdict: problems.length > 0 ? 'Problems' : isOpen ? 'Inconclusive' : 'NoProblems',
    at: new Date(nowMs).toISOString(),
    scanned: {
      namespace: namespace ?? null,
      workloads: all.length,
      otherObjects: inventory.otherCount,
      pods: [...inventory.namespaces].reduce(
        (sum, each) => sum + inventory.state.pods(each).length,
        0,
      ),
    },
    problems,
    waiting: [...waitingIn(all), ...(platform?.waiting ?? [])],
    notes: [
      ...doubts,
      ...notesOf(inventory, all, new Set(problems.map(({ workload }) => keyOf(workload)))),
      ...(platform?.notes ?? []),
      { what: 'Routes with a missing backend', names: routes.others },
    ].filter(({ names }) => names.length > 0),
    unseen: [...unseen].sort().map(([what, why]) => ({ what, why })),
  };
};
