// SPDX-License-Identifier: Apache-2.0
/** Reads the Jobs of a namespace. Hooks are often deleted the moment they succeed, so those that ran are remembered. */

import { type Fact, known, unknown } from '../../../../base/domain/actions/fact.ts';
import { FairMap } from '../../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { type JobFacts, jobFacts, jobOfPod } from '../../../../kubernetes/objects/job-facts.ts';
import { listAt } from '../../../../kubernetes/objects/raw-json.ts';
import { mapFact, type ReadPorts, readList } from '../../../gather/reads.ts';

const KEPT = { workloads: 256, jobs: 16 } as const;
/** A Job that is missing after a longer pause between two reads may have ended long ago. */
const MEMORY_MS = 300_000;

/** Without the permission, as after an upgrade that kept the previous roles, their pods stand in for the Jobs. */
const listJobs = async (
  ports: ReadPorts,
  namespace: string,
): Promise<Fact<readonly JobFacts[]>> => {
  const all = { version: 'v1', namespace, isWhole: true };
  const reply = await ports.cluster.send({
    verb: 'list',
    group: 'batch',
    resource: 'jobs',
    ...all,
  });
  const source = `LIST jobs/${namespace}`;
  if (reply.kind === 'ok')
    return known(
      listAt(reply.body, 'items').flatMap((each) => jobFacts(each) ?? []),
      ports.clock.wallMs(),
      source,
    );
  if (reply.kind !== 'refused' || reply.status !== 403)
    return unknown(`${source}: ${reply.message}`);
  const pods = await readList(ports, {
    group: '',
    resource: 'pods',
    labelSelector: 'job-name',
    ...all,
  });
  return mapFact(pods, (items) => items.flatMap((each) => jobOfPod(each) ?? []));
};

export class JobReader {
  readonly #seen = new FairMap<{ readonly atMs: UnixMs; readonly jobs: readonly JobFacts[] }>(
    KEPT.workloads,
  );

  /** Lists the Jobs that matter to a workload, those that run first. One that has vanished counts as just succeeded. */
  async read(
    ports: ReadPorts,
    { namespace, uid }: { readonly namespace: string; readonly uid: string },
    matters: (job: JobFacts) => boolean,
  ): Promise<Fact<readonly JobFacts[]>> {
    return mapFact(await listJobs(ports, namespace), (listed) => {
      const [atMs, before] = [ports.clock.wallMs(), this.#seen.get(uid)];
      const gone = (before !== undefined && atMs - before.atMs <= MEMORY_MS ? before.jobs : [])
        .filter((job) => listed.every((each) => each.uid !== job.uid))
        .map((job) => ({ ...job, endMs: Math.min(job.endMs, atMs) }));
      const jobs = [...listed, ...gone]
        .filter(matters)
        .sort((a, b) => b.endMs - a.endMs || 0)
        .slice(0, KEPT.jobs);
      this.#seen.set(namespace, uid, { atMs, jobs });
      return jobs;
    });
  }
}
