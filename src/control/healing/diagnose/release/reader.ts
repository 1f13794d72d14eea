// SPDX-License-Identifier: Apache-2.0
/** Gathers the facts for the verdict on a release where it is only reported. A rollback reads the same ones live. */

import { actionOf } from '../../../../api/healing-policy.ts';
import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import type { Fact } from '../../../../base/domain/actions/fact.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { CauseVerdict, ReleaseSuspicion } from '../../../../base/domain/diagnosis/release.ts';
import { ReadCache } from '../../../../base/domain/runtime/read-cache.ts';
import type { WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import {
  bestEffort,
  type Place,
  readIfPermitted,
  readList,
  readObject,
} from '../../../gather/reads.ts';
import type { HealingPorts } from '../../ports.ts';
import { changesAround } from './changes.ts';
import type { VerdictFacts } from './facts.ts';
import { JobReader } from './jobs.ts';
import { raisesOn } from './lost-limit.ts';
import { reads } from './revisions.ts';
import { jobsOfRelease } from './slow-start.ts';
import { surroundingReads } from './surroundings.ts';
import { timingParams } from './timing.ts';
import { verdictOn } from './verdict.ts';

/** Objects are read again after this time, or when the watches show a change. */
const REREAD_MS = 15_000;
const PODS = { group: '', version: 'v1', resource: 'pods' } as const;

type Ports = Pick<HealingPorts, 'clock' | 'cluster' | 'state'>;

const paramsOf = ({ ref }: WorkloadFacts, policies: Iterable<WatchedPolicy>) => {
  const step = [...policies]
    .filter(({ policy }) => policy.metadata.namespace === ref.namespace)
    .filter(({ targets }) => targets.workloads.some((each) => each.ref.uid === ref.uid))
    .sort((a, b) => b.policy.spec.priority - a.policy.spec.priority)
    .flatMap(({ policy }) => policy.spec.actions.filter(({ triggers }) => !triggers).map(actionOf))
    .find(({ type }) => restoresTemplate(type));
  return timingParams.safeParse(step?.params).data ?? {};
};

/** The pod of the symptom if it is a new one; else one that cannot start, or the oldest new one. */
const targetOf = ({ podUid, release }: ReleaseSuspicion, pods: readonly ObservedPod[]) => {
  const own = pods
    .filter(({ facts }) => facts.templateHash === release.template && !facts.deleting)
    .sort((a, b) => a.facts.createdAtMs - b.facts.createdAtMs);
  return (
    own.find(({ facts }) => facts.uid === podUid) ??
    own.find(({ trouble }) => trouble?.state === 'Waiting') ??
    own[0]
  );
};

/** Returns the objects by name, or what could not be read. */
const readAll = async (
  places: Readonly<Record<string, Place>>,
  read: (name: string, place: Place) => Promise<Fact<unknown>>,
): Promise<Record<string, unknown> | string> => {
  const all: Record<string, unknown> = {};
  for (const [name, place] of Object.entries(places)) {
    const fact = await read(name, place);
    if (fact.kind === 'unknown') return fact.missing;
    all[name] = fact.value;
  }
  return all;
};

export class VerdictReader {
  readonly #ports: Ports;
  readonly #cache: ReadCache;
  readonly #jobs = new JobReader();

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#cache = new ReadCache(ports.clock);
  }

  /** Returns `undefined` without a suspicion, or for a kind of workload that is not watched. */
  async verdictOn(
    suspicion: ReleaseSuspicion | undefined,
    policies: Iterable<WatchedPolicy>,
  ): Promise<CauseVerdict | undefined> {
    if (suspicion === undefined) return undefined;
    const { namespace, uid } = suspicion.workload;
    const workload = this.#ports.state.workloads(namespace).find(({ ref }) => ref.uid === uid);
    if (workload === undefined) return undefined;
    const facts = await this.#gather(workload, suspicion, paramsOf(workload, policies));
    return typeof facts === 'string'
      ? {
          verdict: 'Pending',
          check: 'EvidenceDue',
          text: `the release could not be read: ${facts}`,
        }
      : verdictOn(facts);
  }

  /** Returns the facts, or what could not be read. */
  async #gather(
    workload: WorkloadFacts,
    suspicion: ReleaseSuspicion,
    params: VerdictFacts['params'],
  ): Promise<VerdictFacts | string> {
    const ports = this.#ports;
    const { release, sinceMs, measures } = suspicion;
    const { ref, generation, observedGeneration } = workload;
    const pods = ports.state.podsOf(ref.uid);
    const target = release.kind === 'NotReady' ? targetOf(suspicion, pods) : undefined;
    const version = [
      ref.uid,
      generation,
      observedGeneration,
      release.template,
      target?.facts.uid,
      target?.trouble?.state,
    ];
    const cached = <T>(name: string, read: () => Promise<T>) =>
      this.#cache.throttle(`${name} ${version}`, REREAD_MS, read);
    const places: Record<string, Place> = {
      ...reads(workload),
      ...(target && { pod: { ...PODS, namespace: ref.namespace, name: target.facts.name } }),
    };
    const read = await readAll(places, (name, place) =>
      cached(name, () => (place.name === undefined ? readList : readObject)(ports, place)),
    );
    if (typeof read === 'string') return read;
    const known: VerdictFacts = {
      nowMs: ports.clock.wallMs(),
      workload,
      release,
      sinceMs,
      params,
      read,
      changes: changesAround(ports.state.changes, { workload, release }),
      deploy: { raises: raisesOn(ref.uid, ports.state.actions(ref.namespace)) },
      evidence: { measures },
      peers: pods.map((each) => each.facts),
      rawTarget: read['pod'],
      ...(target && { target: target.facts }),
    };
    const dependencies = await readAll(bestEffort(surroundingReads(known)), (name, place) =>
      cached(name, () => readIfPermitted(ports, place)),
    );
    if (typeof dependencies === 'string') return dependencies;
    const facts = { ...known, dependencies };
    const matters = jobsOfRelease(facts);
    if (matters === null) return facts;
    const jobs = await cached('jobs', () => this.#jobs.read(ports, ref, matters));
    return jobs.kind === 'unknown' ? jobs.missing : { ...facts, jobs: jobs.value };
  }
}
