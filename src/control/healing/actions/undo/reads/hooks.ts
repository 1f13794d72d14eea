// SPDX-License-Identifier: Apache-2.0
/** For a rollback or a revert: reads what the Jobs of the deploy have done, and which pods still serve. */

import { DEFAULT_MIN_HEALTHY } from '../../../../../api/safety.ts';
import { type Fact, known } from '../../../../../base/domain/actions/fact.ts';
import { JOBS } from '../../../../../base/domain/cluster/workloads/batch.ts';
import { isRecentAt, type SeenJob } from '../../../../../base/domain/diagnosis/migration.ts';
import { isTotal } from '../../../../../base/domain/evidence/outage.ts';
import { controllerOf, observedPod } from '../../../../../kubernetes/objects/pod-facts.ts';
import { isStuck } from '../../../../../kubernetes/objects/pod-trouble.ts';
import { countAt, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { bothFacts, mapFact, readList } from '../../../../gather/reads.ts';
import { servesBadly, servesSteadily } from '../../../../safety/failing-pods.ts';
import type { ActionFacts, JobRun } from '../../../execute/action.ts';
import type { ExecutionPorts } from '../../../execute/executor-ports.ts';
import { ROUNDING_MS } from '../timestamps.ts';

/** The logs of further Jobs are not read, so it stays unknown what they did. */
const MAX_JOBS = 8;
/** From this share of failing requests, an outage is total although pods are Ready. */
const NEARLY_ALL = 0.9;

const releasedMsOf = ({ deploy }: ActionFacts) =>
  deploy?.changes.findLast(({ kind }) => kind === 'Template')?.atMs;

const hasFailed = (pod: unknown): boolean =>
  textAt(pod, 'status', 'phase') === 'Failed' ||
  ['initContainerStatuses', 'containerStatuses']
    .flatMap((field) => listAt(pod, 'status', field))
    .some((each) => isStuck(each) || countAt(each, 0, 'restartCount') > 0);

const runOf = async (
  { migrationLogs }: ExecutionPorts,
  namespace: string,
  job: SeenJob,
  listed: readonly unknown[],
): Promise<JobRun> => {
  const own = listed.filter((pod) => {
    const owner = controllerOf(pod);
    return owner?.kind === JOBS.kind && owner.name === job.name;
  });
  const pods = own.flatMap((pod) => observedPod(pod)?.facts ?? []);
  const hasSucceeded = pods.some(({ phase }) => phase === 'Succeeded');
  return {
    name: job.name,
    createdMs: job.createdMs,
    isFailing: !hasSucceeded && own.some(hasFailed),
    log: await migrationLogs?.readJob(namespace, job, pods),
  };
};

/** Adds the runs of the recent Jobs to the facts of an undo. */
export const withJobRuns = async (
  ports: ExecutionPorts,
  input: Fact<ActionFacts>,
): Promise<Fact<ActionFacts>> => {
  if (input.kind === 'unknown') return input;
  const { deploy, workload, sinceMs, nowMs } = input.value;
  const releasedMs = releasedMsOf(input.value);
  const jobs = (deploy?.jobs ?? [])
    .filter((job) => isRecentAt(job, Math.min(releasedMs ?? nowMs, sinceMs ?? nowMs)))
    .toSorted((a, b) => Number(a.isHook ?? 0) - Number(b.isHook ?? 0))
    .slice(-MAX_JOBS);
  if (jobs.length === 0) return input;
  const { namespace } = workload.ref;
  const pods = await readList(ports, { version: 'v1', namespace, group: '', resource: 'pods' });
  if (pods.kind === 'unknown') return pods;
  const runs = await Promise.all(jobs.map((job) => runOf(ports, namespace, job, pods.value)));
  return bothFacts(input, known(runs, pods.observedAtMs, pods.source), (facts, jobRuns) => ({
    ...facts,
    jobRuns,
  }));
};

const isDown = ({ peers, evidence, nowMs }: ActionFacts): boolean =>
  !peers.some((pod) => servesSteadily(pod, nowMs)) ||
  (evidence?.outage?.service !== undefined && isTotal(evidence.outage)) ||
  (evidence !== undefined && servesBadly(evidence, peers, DEFAULT_MIN_HEALTHY, NEARLY_ALL));

const servesWithPrevious = (facts: ActionFacts): boolean => {
  const serving = facts.peers.filter((pod) => servesSteadily(pod, facts.nowMs));
  const sinceMs = (releasedMsOf(facts) ?? 0) - ROUNDING_MS;
  return serving.length > 0 && serving.every(({ createdAtMs }) => createdAtMs <= sinceMs);
};

/** Gives all workloads of an undo the state of its first one: a worker goes back together with its web server. */
export const withServingState = (input: Fact<ActionFacts>): Fact<ActionFacts> =>
  mapFact(input, (facts) => {
    if (facts.deploy === undefined) return facts;
    const state = { isTotalOutage: isDown(facts), previousServes: servesWithPrevious(facts) };
    const others = facts.others?.map((each) => ({ ...each, ...state }));
    return { ...facts, ...state, ...(others && { others }) };
  });
