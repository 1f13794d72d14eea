// SPDX-License-Identifier: Apache-2.0
/**
 * Gathers the facts about a suspect release, and returns the verdict of verdict.ts. pass.ts calls it for each Incident.
 * The reads are cached, because this verdict only informs the diagnosis. A rollback reads the same objects again,
 * without a cache.
 */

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
import { raisesOn } from './lost-limit.ts';
import { reads } from './revisions.ts';
import { surroundingReads } from './surroundings.ts';
import { NO_GRACE, timingParams } from './timing.ts';
import { verdictOn } from './verdict.ts';

/** Objects are read again after this time, or when the watches show a change. */
const REREAD_MS = 15_000;
const PODS = { group: '', version: 'v1', resource: 'pods' } as const;

type Ports = Pick<HealingPorts, 'clock' | 'cluster' | 'state'>;

/**
 * Returns the parameters of the `rollback` step in the policy with the highest priority that selects the workload and
 * has such a step. Rules, which are the steps with `triggers`, do not count.
 */
const paramsOf = ({ ref }: WorkloadFacts, policies: Iterable<WatchedPolicy>) => {
  const step = [...policies]
    .filter(({ policy }) => policy.metadata.namespace === ref.namespace)
    .filter(({ targets }) => targets.workloads.some((each) => each.ref.uid === ref.uid))
    .sort((a, b) => b.policy.spec.priority - a.policy.spec.priority)
    .flatMap(({ policy }) => policy.spec.actions.filter(({ triggers }) => !triggers).map(actionOf))
    .find(({ type }) => restoresTemplate(type));
  // The grace period delays an automatic rollback. Without such a step, it would only delay the diagnosis.
  return timingParams.safeParse(step?.params).data ?? NO_GRACE;
};

/** Returns the new pod to examine: the pod of the symptom, or else one that cannot start, or else the oldest. */
const targetOf = (
  { podUid, release: comparison }: ReleaseSuspicion,
  pods: readonly ObservedPod[],
) => {
  const newPods = pods
    .filter(({ facts }) => facts.templateHash === comparison.template && !facts.deleting)
    .sort((a, b) => a.facts.createdAtMs - b.facts.createdAtMs);
  return (
    newPods.find(({ facts }) => facts.uid === podUid) ??
    newPods.find(({ trouble }) => trouble?.state === 'Waiting') ??
    newPods[0]
  );
};

/** Returns the objects by name. At the first failure it returns a string instead, which says what could not be read. */
const readAll = async (
  places: Readonly<Record<string, Place>>,
  readOne: (name: string, place: Place) => Promise<Fact<unknown>>,
): Promise<Record<string, unknown> | string> => {
  const objects: Record<string, unknown> = {};
  for (const [name, place] of Object.entries(places)) {
    const fact = await readOne(name, place);
    if (fact.kind === 'unknown') return fact.missing;
    objects[name] = fact.value;
  }
  return objects;
};

export class VerdictReader {
  readonly #ports: Ports;
  readonly #cache: ReadCache;

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#cache = new ReadCache(ports.clock);
  }

  /**
   * Returns `undefined` without a suspicion, or for a kind of workload that is not watched. If a needed object cannot
   * be read, the verdict is `Pending`.
   */
  async verdictOn(
    suspicion: ReleaseSuspicion | undefined,
    policies: Iterable<WatchedPolicy>,
  ): Promise<CauseVerdict | undefined> {
    if (suspicion === undefined) return undefined;
    const { namespace, uid } = suspicion.workload;
    const workload = this.#ports.state.workloads(namespace).find(({ ref }) => ref.uid === uid);
    if (workload === undefined) return undefined;
    const facts = await this.#gather(workload, suspicion, paramsOf(workload, policies));
    if (typeof facts !== 'string') return verdictOn(facts);
    const text = `the release could not be read: ${facts}`;
    return { verdict: 'Pending', check: 'EvidenceDue', text };
  }

  /** Returns the facts, or what could not be read. */
  async #gather(
    workload: WorkloadFacts,
    suspicion: ReleaseSuspicion,
    params: VerdictFacts['params'],
  ): Promise<VerdictFacts | string> {
    const ports = this.#ports;
    const { release: comparison, sinceMs, measures } = suspicion;
    const { ref, generation, observedGeneration } = workload;
    const pods = ports.state.podsOf(ref.uid);
    // A single pod is examined only if none has been Ready, so that there are no requests to compare.
    const target = comparison.kind === 'NotReady' ? targetOf(suspicion, pods) : undefined;
    // A change of any of these values makes the cached reads stale.
    const cacheVersion = [
      ref.uid,
      generation,
      observedGeneration,
      comparison.template,
      target?.facts.uid,
      target?.trouble?.state,
    ];
    const cached = <T>(name: string, load: () => Promise<T>) =>
      this.#cache.throttle(`${name} ${cacheVersion}`, REREAD_MS, load);
    const places: Record<string, Place> = {
      ...reads(workload),
      ...(target && { pod: { ...PODS, namespace: ref.namespace, name: target.facts.name } }),
    };

    const read = await readAll(places, (name, place) => {
      const isList = place.name === undefined;
      return cached<Fact<unknown>>(name, () =>
        isList ? readList(ports, place) : readObject(ports, place),
      );
    });
    if (typeof read === 'string') return read;
    const baseFacts: VerdictFacts = {
      nowMs: ports.clock.wallMs(),
      workload,
      release: comparison,
      sinceMs,
      params,
      read,
      changes: changesAround(ports.state.changes, { workload, release: comparison }),
      deploy: {
        jobs: ports.state.changes.jobs.in(ref.namespace),
        raises: raisesOn(ref.uid, ports.state.actions(ref.namespace)),
      },
      evidence: { measures },
      peers: pods.map((each) => each.facts),
      rawTarget: read['pod'],
      ...(target && { target: target.facts }),
    };

    // Which Events and Nodes are needed depends on the facts so far.
    const dependencies = await readAll(bestEffort(surroundingReads(baseFacts)), (name, place) =>
      cached(name, () => readIfPermitted(ports, place)),
    );
    return typeof dependencies === 'string' ? dependencies : { ...baseFacts, dependencies };
  }
}
