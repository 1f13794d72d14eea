// SPDX-License-Identifier: Apache-2.0
/**
 * Finds out which recent changes fit the fault of an Incident. pass.ts calls `weigh` for each Incident in each pass.
 *
 * It collects the facts of the fault (fault.ts), finds the workloads whose changes may matter (involved.ts), brings
 * the change log up to date for them (tracker.ts), and gives each change a verdict (weighing.ts). The result is cached
 * for a few seconds.
 */

import type { Incident } from '../../../../api/incident.ts';
import type { Versions } from '../../../../base/domain/actions/revert.ts';
import { belongsToRelease } from '../../../../base/domain/diagnosis/deploy.ts';
import { visibleIn } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { CauseVerdict } from '../../../../base/domain/diagnosis/release.ts';
import { FairMap } from '../../../../base/domain/runtime/bounded-cache.ts';
import type { ControllerPorts } from '../../../../kubernetes/cache/ports.ts';
import { templateIn } from '../../../../kubernetes/objects/changes/snapshot.ts';
import { occurredAtMs } from '../../../incidents/occurrences.ts';
import { isFinding } from '../faults/cases.ts';
import type { IncidentCase } from '../model.ts';
import { addressedBy, needsOf } from './addresses.ts';
import { blamedIn, dependentsOf, sharedEdits } from './dependents.ts';
import { faultOf, type Observed } from './fault.ts';
import { type Involved, involvedIn } from './involved.ts';
import type { ChangeTracker } from './tracker.ts';
import { type Weighing, weighingOf } from './weighing.ts';

const MAX_INCIDENTS = 1_024;
/** While a fault stays the same, its changes are weighed this often. */
const CACHE_MS = 5_000;

type Ports = Pick<ControllerPorts, 'state' | 'clock'>;

interface CachedWeighing {
  /** Changes whenever the fault does. */
  readonly key: string;
  readonly atMs: number;
  readonly weighing: Weighing;
}

export class IncidentChanges {
  readonly #ports: Ports;
  readonly #tracker: ChangeTracker;
  readonly #versions: Versions | undefined;
  readonly #cache = new FairMap<CachedWeighing>(MAX_INCIDENTS);

  constructor(ports: Ports, tracker: ChangeTracker, versions?: Versions) {
    this.#versions = versions;
    this.#ports = ports;
    this.#tracker = tracker;
  }

  /**
   * Gives the recent changes their verdicts, and updates the change log and the cache on the way. Returns `undefined`
   * if the symptoms have ended, or for a concurrency finding, which names its own cause.
   * @param verdict the verdict on the last release, if that is a suspect
   * @param backendUids the workloads that the failing one may call without a trace
   */
  async weigh(
    incident: Incident,
    incidentCase: IncidentCase | null,
    verdict: CauseVerdict | undefined,
    backendUids: readonly string[],
  ): Promise<Weighing | undefined> {
    const { state, clock } = this.#ports;
    const { namespace, uid } = incident.metadata;
    if (incidentCase === null || isFinding(incidentCase)) {
      this.#cache.delete(uid);
      return undefined;
    }
    const observed = this.#observe(incident, incidentCase, verdict);
    const { disturbance } = observed;
    const fault = faultOf(observed);
    const key = JSON.stringify([
      fault,
      disturbance?.suspects[0].party,
      disturbance?.victims.length,
      backendUids,
    ]);
    const cached = this.#cache.get(uid);
    if (cached?.key === key && clock.monoMs() - cached.atMs < CACHE_MS) return cached.weighing;

    const { onsetMs } = fault;
    const calleesOf = (workloadUid: string) => this.#tracker.calleesOf(workloadUid);
    const findInvolved = () =>
      involvedIn(incident, { disturbance, onsetMs }, state, calleesOf).map((each) => ({
        ...each,
        isLinked: backendUids.includes(each.workload.uid ?? ''),
      }));
    await this.#tracker.refresh(findInvolved(), onsetMs, cached?.weighing.suspects);
    // The refresh may have found more callees and changes, so the roles are decided again.
    const involved = this.#withLinks(findInvolved(), onsetMs);
    const weighing = this.#withDependents(namespace, weighingOf(state, observed, involved, fault));
    this.#cache.set(namespace, uid, { key, atMs: clock.monoMs(), weighing });
    return weighing;
  }

  #withDependents(namespace: string, weighing: Weighing): Weighing {
    const { state, clock } = this.#ports;
    const { suspects, weighed } = weighing;
    const changes = suspects.map(({ change }) => change).sort((a, b) => a.atMs - b.atMs);
    const dependents = dependentsOf(sharedEdits(changes), blamedIn(weighed, suspects[0]), {
      changes: state.changes,
      incidents: state.incidents(namespace),
      versions: this.#versions,
      nowMs: clock.wallMs(),
    });
    return { ...weighing, dependents };
  }

  /** Flags the workloads whose Service the settings of the cause name, and those of its Helm release. */
  #withLinks(involved: readonly Involved[], onsetMs: number): readonly Involved[] {
    const { state } = this.#ports;
    const cause = involved.find(({ role }) => role === 'cause')?.workload;
    if (cause === undefined) return involved;
    const isAddressed =
      this.#versions &&
      addressedBy(state, cause.namespace, needsOf(this.#versions, cause, onsetMs));
    const deployerOf = (ref: Involved['workload']) => ({
      origin: templateIn(state.changes.snapshot(ref)).origin ?? undefined,
    });
    const { origin } = deployerOf(cause);
    // A Kustomization or Application may span unrelated programs.
    const release = origin?.kind.startsWith('Helm') ? { manager: '', origin } : undefined;
    return involved.map((each) => ({
      ...each,
      isAddressed: isAddressed?.(each.workload.uid ?? '') === true,
      sharesRelease: release !== undefined && belongsToRelease(deployerOf(each.workload), release),
    }));
  }

  #observe(
    incident: Incident,
    incidentCase: IncidentCase,
    verdict: CauseVerdict | undefined,
  ): Observed {
    const { state, clock } = this.#ports;
    const { namespace } = incident.metadata;
    const disturbance = incidentCase.disturbance && visibleIn(namespace, incidentCase.disturbance);
    const cause = disturbance?.suspects[0];
    return {
      namespace,
      disturbance,
      symptoms: incidentCase.symptoms,
      // The verdict counts only while the analysis suspects the release.
      release: cause?.release && verdict?.verdict,
      // An Incident without a status is being opened in this pass.
      detectedMs: incident.status ? occurredAtMs(incident) : clock.wallMs(),
      history: this.#versions,
      jobs: state.changes.jobs.in(namespace),
      pods: state.podsOf(cause?.party.workload?.uid ?? ''),
    };
  }
}
