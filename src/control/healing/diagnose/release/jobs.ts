// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the Jobs of a namespace, since new pods may be waiting for a migration. The Job of a deploy hook is often
 * deleted the moment it succeeds, so the reader remembers the Jobs that it has seen.
 */

import { type Fact, known, unknown } from '../../../../base/domain/actions/fact.ts';
import { FairMap } from '../../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { type JobFacts, jobFacts, jobOfPod } from '../../../../kubernetes/objects/job-facts.ts';
import { listAt } from '../../../../kubernetes/objects/raw-json.ts';
import { mapFact, type ReadPorts, readList } from '../../../gather/reads.ts';

const MAX_WORKLOADS = 256;
const MAX_JOBS_PER_WORKLOAD = 16;
/**
 * The Jobs of the last read are remembered this long. A Job that has vanished counts as just ended, which could be far
 * from true after a longer pause between two reads.
 */
const REMEMBER_MS = 300_000;

/**
 * Lists the Jobs of a namespace. Without the permission for that, as after an upgrade that kept the previous roles, it
 * derives the Jobs from their pods.
 */
const listJobs = async (
  ports: ReadPorts,
  namespace: string,
): Promise<Fact<readonly JobFacts[]>> => {
  const listOptions = { version: 'v1', namespace, isWhole: true };
  const reply = await ports.cluster.send({
    verb: 'list',
    group: 'batch',
    resource: 'jobs',
    ...listOptions,
  });
  const source = `LIST jobs/${namespace}`;
  if (reply.kind === 'ok')
    return known(
      listAt(reply.body, 'items').flatMap((each) => jobFacts(each) ?? []),
      ports.clock.wallMs(),
      source,
    );
  const isForbidden = reply.kind === 'refused' && reply.status === 403;
  if (!isForbidden) return unknown(`${source}: ${reply.message}`);
  const pods = await readList(ports, {
    group: '',
    resource: 'pods',
    labelSelector: 'job-name',
    ...listOptions,
  });
  return mapFact(pods, (items) => items.flatMap((each) => jobOfPod(each) ?? []));
};

interface LastRead {
  readonly atMs: UnixMs;
  readonly jobs: readonly JobFacts[];
}

export class JobReader {
  /** By the uid of the workload. */
  readonly #lastReads = new FairMap<LastRead>(MAX_WORKLOADS);

  /**
   * Lists the Jobs that matter to a workload, the running ones first, and remembers them for the next call. A running
   * Job that has vanished since the last call counts as just succeeded.
   */
  async read(
    ports: ReadPorts,
    { namespace, uid }: { readonly namespace: string; readonly uid: string },
    matters: (job: JobFacts) => boolean,
  ): Promise<Fact<readonly JobFacts[]>> {
    return mapFact(await listJobs(ports, namespace), (listed) => {
      const nowMs = ports.clock.wallMs();
      const lastRead = this.#lastReads.get(uid);
      const remembered = lastRead && nowMs - lastRead.atMs <= REMEMBER_MS ? lastRead.jobs : [];
      const vanished = remembered
        .filter((job) => listed.every((each) => each.uid !== job.uid))
        .map((job) => ({ ...job, endMs: Math.min(job.endMs, nowMs) }));
      // The latest end comes first. A running Job ends at Infinity, so the difference of two is NaN, which `|| 0` makes
      // a tie.
      const jobs = [...listed, ...vanished]
        .filter(matters)
        .sort((a, b) => b.endMs - a.endMs || 0)
        .slice(0, MAX_JOBS_PER_WORKLOAD);
      this.#lastReads.set(namespace, uid, { atMs: nowMs, jobs });
      return jobs;
    });
  }
}
