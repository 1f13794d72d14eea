// SPDX-License-Identifier: Apache-2.0
/** Finds what is broken in a set of objects: reads them, evaluates each workload, then reads more about the broken ones. */
import { worstImpactFirst } from '../../base/domain/impact-level.ts';
import { isOfProgram } from '../../base/domain/outage.ts';
import { redact } from '../../base/domain/redact.ts';
import { readDoubts } from './doubts.ts';
import { type Evaluated, evaluate, type Timing } from './evaluate.ts';
import { Inventory, keyOf, nameIn } from './inventory.ts';
import { notesOf } from './notes.ts';
import { type Broken, impactOf, problemOf } from './problem.ts';
import type { ScanReport } from './report.ts';
import type { Source } from './source.ts';
import { strayRoutes } from './stray-routes.ts';
import { creatorsOf, subjectsIn } from './subjects.ts';

export interface ScanOptions extends Timing {
  /** Missing: all. */
  readonly namespace?: string | undefined;
  /** The objects may have been in this state for any time after `nowMs`. */
  readonly mayBeLater?: boolean;
  /** Without one of these resources, finding nothing is inconclusive. */
  readonly needs: readonly string[];
}

/** Each costs a few requests. */
const MAX_DETAILED = 50;

/** A program often fails because of another workload, so the reasons that stand alone come first. */
const worstFirst = (a: Broken, b: Broken): number =>
  worstImpactFirst(impactOf(a).level, impactOf(b).level) ||
  Number(isOfProgram(a.finding.reason)) - Number(isOfProgram(b.finding.reason)) ||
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
  await inventory.readEvents(wanted);
  return subjects.map((each) => evaluate(inventory, each, timing));
};

export const scan = async (source: Source, options: ScanOptions): Promise<ScanReport> => {
  const { namespace, nowMs, afterMs, mayBeLater, needs } = options;
  const inventory = new Inventory(source, nowMs);
  await inventory.read(namespace);
  const all = await evaluateAll(inventory, { nowMs, afterMs });
  const broken = all.filter((each): each is Broken => each.finding !== undefined).sort(worstFirst);
  const routes = strayRoutes(inventory, all, options);
  const doubts = await readDoubts(inventory, all, options);
  const ofWorkloads = await Promise.all(
    broken.map((each, index) => problemOf(inventory, each, index < MAX_DETAILED)),
  );
  const problems = [...ofWorkloads, ...routes.problems].sort((a, b) =>
    worstImpactFirst(a.impact.level, b.impact.level),
  );
  const { unseen } = inventory;
  if (broken.length > MAX_DETAILED)
    unseen.set('changes and logs', `read for the first ${MAX_DETAILED} problems only`);
  const isOpen =
    doubts.some(({ names }) => names.length > 0) ||
    needs.some((each) => unseen.has(each)) ||
    all.some(({ waiting, ready }) => waiting && (waiting.isFailing || (mayBeLater && ready === 0)));
  return {
    verdict: problems.length > 0 ? 'Problems' : isOpen ? 'Inconclusive' : 'NoProblems',
    at: new Date(nowMs).toISOString(),
    scanned: {
      namespace: namespace ?? null,
      workloads: all.length,
      pods: [...inventory.namespaces].reduce(
        (sum, each) => sum + inventory.state.pods(each).length,
        0,
      ),
    },
    problems,
    waiting: all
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
      .sort((a, b) => Number(!a.reason) - Number(!b.reason) || a.ready - b.ready),
    notes: [
      ...doubts,
      ...notesOf(inventory, all, nowMs),
      { what: 'Routes with a missing backend', names: routes.others },
    ].filter(({ names }) => names.length > 0),
    unseen: [...unseen].sort().map(([what, why]) => ({ what, why })),
  };
};
