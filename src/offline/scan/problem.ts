// SPDX-License-Identifier: Apache-2.0
/** Describes a finding, with what the operator does not read: the log, and the Events of volume claims. */

import { isBatch, JOBS } from '../../base/domain/cluster/workloads/batch.ts';
import { changeText } from '../../base/domain/diagnosis/change.ts';
import { outageLevel } from '../../base/domain/diagnosis/impact-level.ts';
import { isProgramFailure, OUTAGE_TITLES } from '../../base/domain/evidence/outage.ts';
import {
  classOfLine,
  endingLine,
  exitReasonLines,
  maskedLines,
} from '../../base/domain/telemetry/log-text.ts';
import { counted, wholeMib } from '../../base/domain/text/format.ts';
import {
  type Finding,
  type ObjectEvent,
  quotedEvent,
} from '../../control/healing/detect/availability/finding.ts';
import type { Evaluated } from './evaluate.ts';
import { type Inventory, keyOf, nameIn } from './inventory.ts';
import { readClaimFix, readInvestigation, withBackendFirst } from './investigation.ts';
import { readLastChange } from './last-change.ts';
import { readMemoryFix } from './memory-limit.ts';
import { fixOf, ifInstalled, inspectCommand } from './remedy.ts';
import type { ScanProblem } from './report.ts';

export type Broken = Evaluated & {
  readonly finding: Finding;
  /** A pod without an owner that no Service selects, such as one for a test. */
  readonly isLone?: boolean;
};

const MAX = { logLines: 5, events: 2, pods: 10 } as const;

const isQuotedIn = (message: string, text: string): boolean =>
  message.includes(
    text
      .replace(/^Error: /, '')
      .slice(0, 200)
      .slice(-40, -1),
  );

/** The scheduler counts cordoned and tainted nodes even if the pod is not meant for them. */
const doubtOf = ({ unseen }: Inventory, { reason, message, doubt }: Finding): string | undefined =>
  unseen.has('nodes') &&
  ['NodesCordoned', 'TaintNotTolerated', 'AffinityUnmet'].includes(reason) &&
  message.split('node(s)').length > 2
    ? 'only the Nodes, which were not read, show which of these reasons matters'
    : doubt;

export const impactOf = ({ workload, ready, finding, isLone }: Broken): ScanProblem['impact'] => {
  const { service, doubt, pods = [] } = finding;
  const desired = workload.desiredReplicas;
  if (isBatch(workload.ref) || workload.ref.kind === JOBS.kind || desired === 0) {
    const none = { ready: 0, desired: 0 };
    return { level: outageLevel({ ...finding, ...none }), ...none, text: 'its work is not done' };
  }
  const crashing = pods.filter((each) => each.ready).length;
  const level =
    isLone || (crashing > 0 && ready - crashing < desired)
      ? 'Degraded'
      : outageLevel({ ...finding, ready, desired });
  const count = `${ready} of ${desired} ${workload.isInferred ? 'pods' : 'replicas'} are Ready`;
  const [text = count] = [
    service !== undefined &&
      `requests ${finding.reason === 'RouteBackend' ? 'on this route' : `to Service ${service}`} ${doubt ? 'may' : 'do'} not reach the pods`,
    crashing > 0 && `${count}, ${crashing} of them only between crashes`,
    level === 'AtRisk' && `${count}, but new pods fail`,
  ].filter((each) => each !== false);
  return { level, ready, desired, text };
};

const eventsOf = ({ events, quoteMarks }: Inventory, { workload, finding }: Broken) => {
  const { pods: [pod] = [], message, reason } = finding;
  if (pod === undefined) return [];
  const quoted = (event: ObjectEvent) =>
    quotedEvent(event, () => quoteMarks.withholds(workload.ref));
  const ofClaims = (reason === 'ClaimUnbound' ? pod.claims : []).flatMap((name) => {
    const [last] = events.get(keyOf({ ...pod, kind: 'PersistentVolumeClaim', name })) ?? [];
    return last ? `PersistentVolumeClaim ${name}: ${quoted(last)}` : [];
  });
  const own = (events.get(pod.uid) ?? [])
    .filter(
      (each) => /^Failed(?!Scheduling)/.test(each.reason) && !/^Error: \w+$/.test(each.message),
    )
    .filter((each) => !isQuotedIn(message, each.message) && !message.includes(`${each.reason} (`))
    .map(quoted);
  return [...new Set([...ofClaims, ...own])].slice(0, MAX.events);
};

const causeOf = (
  { runs }: Inventory,
  { pods: [pod] = [], container, message, reason }: Finding,
) => {
  const own = pod?.containers.find(({ name }) => name === container);
  if (!own || (reason !== 'Crashing' && reason !== 'OOMKilled')) return message;
  const code = runs.get(`${pod?.uid}/${container}`)?.exitCode;
  const facts = [
    reason === 'Crashing' && typeof code === 'number' && `exit code ${code}`,
    reason === 'OOMKilled' && own.memoryLimitBytes && `limit ${wholeMib(own.memoryLimitBytes)}`,
    counted(own.restartCount, 'restart'),
  ];
  return `${message} (${facts.filter(Boolean).join(', ')})`;
};

const readLog = async ({ source, runs, unseen }: Inventory, finding: Finding) => {
  const [pod] = finding.pods ?? [];
  const container =
    finding.container ??
    (pod?.phase === 'Running' && pod.containers.length === 1 ? pod.containers[0]?.name : undefined);
  const run =
    finding.container === undefined || finding.reason === 'NotReady'
      ? undefined
      : runs.get(`${pod?.uid}/${container}`);
  if (!source.log || !pod || !container || !(run || isProgramFailure(finding.reason))) return [];
  const log = await source.log({
    namespace: pod.namespace,
    pod: pod.name,
    container,
    previous: run?.isPrevious ?? false,
  });
  if (typeof log === 'string') unseen.set('logs', log);
  // The termination message has the runtime's error if the program never ran.
  const last = run && !isQuotedIn(finding.message, run.message) ? maskedLines(run.message) : [];
  return [...(typeof log === 'string' ? [] : log), ...last];
};

const quoteLog = async (inventory: Inventory, { workload, finding }: Broken) => {
  const lines = await readLog(inventory, finding);
  const ending = endingLine(lines);
  if (ending === undefined) return [];
  if (!inventory.quoteMarks.withholds(workload.ref)) return exitReasonLines(lines, MAX.logLines);
  const errorClass = classOfLine(ending);
  return errorClass === undefined ? [] : [errorClass];
};

/** @param mayRead false: without the change and the log, which cost requests */
export const problemOf = async (
  inventory: Inventory,
  broken: Broken,
  mayRead: boolean,
): Promise<ScanProblem> => {
  const {
    finding,
    workload: { ref },
  } = broken;
  const { reason, container, service, pods = [] } = finding;
  const [last, log = [], memoryFix] = mayRead
    ? await Promise.all([
        readLastChange(inventory, broken, finding),
        quoteLog(inventory, broken),
        readMemoryFix(inventory, broken, finding),
      ])
    : [];
  return {
    workload: nameIn(ref),
    reason,
    title: `${OUTAGE_TITLES[reason]} ${ref.kind} ${ref.namespace}/${ref.name}`,
    cause: causeOf(inventory, finding),
    doubt: doubtOf(inventory, finding),
    impact: impactOf(broken),
    since: new Date(finding.sinceMs).toISOString(),
    pods: pods.slice(0, MAX.pods).map(({ name }) => name),
    nodes: [...new Set(pods.flatMap(({ nodeName }) => nodeName ?? []))].slice(0, MAX.pods),
    container,
    service,
    events: eventsOf(inventory, broken).filter(
      (each) => !log.some((line) => line.length > 40 && each.includes(line)),
    ),
    log,
    change: last && {
      at: new Date(last.change.atMs).toISOString(),
      text: changeText(last.change),
      suspect: last.isSuspect,
    },
    fix: fixOf({ ...broken, last, memoryFix }, inventory),
    inspect: { command: inspectCommand({ ...broken, last }) },
    ifInstalled: ifInstalled({ ...broken, last }),
  };
};

export const withInvestigation = async (
  inventory: Inventory,
  { workload: { ref }, finding }: Broken,
  problem: ScanProblem,
): Promise<ScanProblem> => {
  const investigation = await readInvestigation(inventory, ref, finding.sinceMs);
  return {
    ...problem,
    investigation,
    fix:
      (await readClaimFix(inventory, ref, investigation)) ??
      withBackendFirst(problem, investigation),
  };
};
