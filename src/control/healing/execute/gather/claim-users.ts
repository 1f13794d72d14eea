// SPDX-License-Identifier: Apache-2.0
/** Reads who else uses the volume claims on which an action would start pods. */
import type { Fact } from '../../../../base/domain/actions/fact.ts';
import { CRON_JOBS, JOBS } from '../../../../base/domain/cluster/workloads/batch.ts';
import {
  type ClaimUse,
  claimsOfPod,
  includesClaim,
} from '../../../../kubernetes/objects/claims.ts';
import {
  commandsOf,
  endOfJob,
  isHook,
  releaseTraits,
} from '../../../../kubernetes/objects/job-facts.ts';
import { controllerOf, runsToCompletion } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { bothFacts, type ReadPorts, readList } from '../../../gather/reads.ts';
import type { Action, ActionFacts } from '../action.ts';

const COPIES_DATA =
  /back-?up|restor|recover|dump|snapshot|import|export|archiv|copy|sync|\b(tar|cp)\b/i;

const repositoryOf = (image: string): string => image.replace(/(:[^/@]+)?(@.*)?$/, '');

/** A chart's hooks and periodic tasks mount the claim of its workload, and run beside its pods as a matter of course. */
const isRoutine = (job: unknown, { read }: ActionFacts): boolean => {
  const [ofJob = [], ofWorkload = []] = [job, at(read, 'workload')].map((each) =>
    releaseTraits(null, at(each, 'spec', 'template')).images.map(repositoryOf),
  );
  return (
    (isHook(job) || controllerOf(job)?.kind === CRON_JOBS.kind) &&
    ofJob.some((each) => ofWorkload.includes(each)) &&
    !COPIES_DATA.test(`${textAt(job, 'metadata', 'name')} ${commandsOf(job)}`)
  );
};

const jobAsUser = (job: unknown) => ({
  ...endOfJob(job),
  user: `Job ${textAt(job, 'metadata', 'name')}`,
  isTask: true,
  claims: claimsOfPod(at(job, 'spec', 'template')),
});

/**
 * Describes a pod of a task, or one without a controller, as a user of its claims. For a pod that has ended, or a
 * long-running one that has a controller, it returns an empty list, which `flatMap` drops.
 */
const podAsUser = (pod: unknown) => {
  const owner = controllerOf(pod);
  const isTask = owner?.kind === JOBS.kind || runsToCompletion(pod);
  const hasEnded = ['Succeeded', 'Failed'].includes(textAt(pod, 'status', 'phase'));
  if (hasEnded || (owner && !isTask)) return [];
  const user = owner ? `${owner.kind} ${owner.name}` : `pod ${textAt(pod, 'metadata', 'name')}`;
  return { user, isTask, endMs: Infinity, isStopped: false, claims: claimsOfPod(pod) };
};

/**
 * Adds the other users of the claims that the action's new pods would mount. It reads both Jobs and pods, because a Job
 * has no pod between two attempts, and a pod may outlive its Job. Without the permission to list Jobs, only pods count.
 */
export const withClaimUsers = async (
  ports: ReadPorts,
  action: Action | undefined,
  input: Fact<ActionFacts>,
): Promise<Fact<ActionFacts>> => {
  if (input.kind === 'unknown') return input;
  const wanted = action?.claims?.(input.value) ?? [];
  if (wanted.length === 0) return input;
  const place = { version: 'v1', namespace: input.value.workload.ref.namespace };
  const lists = await Promise.all([
    readList(ports, { ...place, group: 'batch', resource: 'jobs', isWhole: true }, true),
    readList(ports, { ...place, group: '', resource: 'pods' }),
  ]);
  // Two users that only read a claim do not conflict.
  const conflicts = ({ name, writes }: ClaimUse): boolean =>
    wanted.some((claim) => includesClaim(claim, name) && (writes || claim.writes));
  const found = bothFacts(...lists, (jobs, pods) => {
    // A Job and its pods have the same name as users.
    const routine = jobs.filter((job) => isRoutine(job, input.value)).map(jobAsUser);
    return [...jobs.map(jobAsUser), ...pods.flatMap(podAsUser)].flatMap(({ claims, ...user }) =>
      claims.filter(conflicts).map(({ name, writes }) => ({
        ...user,
        claim: name,
        writes,
        isRoutine: routine.some((each) => each.user === user.user),
      })),
    );
  });
  return bothFacts(input, found, (facts, claimUsers) => ({ ...facts, claimUsers }));
};
