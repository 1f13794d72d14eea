// SPDX-License-Identifier: Apache-2.0

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { Disturbance, Suspect } from '../../base/domain/diagnosis/disturbance.ts';
import type { ReleaseEvidence } from '../../base/domain/diagnosis/fault.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { FairMap } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Use } from '../core/stores.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { SignalStore } from '../signals/signal-store.ts';
import { Triggers } from '../triggers/triggers.ts';
import { disturbancesOf } from './disturbances.ts';
import { leading } from './finding.ts';
import { fullClaimsIn } from './full-volumes.ts';
import { Overloads } from './overload.ts';
import { releaseEvidence, whyCleared } from './release/evidence.ts';
import { releaseFactsOf } from './release/facts.ts';
import type { Situation } from './situation.ts';
import { situationOf } from './situation.ts';
import { passedOnIn } from './unattributed-failures.ts';

/** How long a diagnosis is cached. Signals change in slots of 5 s. */
const KEPT_MS = 2_500;
/** In an outage of hundreds of services a diagnosis takes seconds, and must leave time for the detectors. */
const MANY = { findings: 2_000, keptMs: 20_000 };

/** How many recently suspected releases are kept. */
const MAX_RELEASES = 1_024;

/**
 * Remembers the alternative explanations of a release's fault. A surge leaves its observation window, and a dependency
 * recovers before its callers do, but neither is evidence against the release.
 */
class RememberedAlternatives {
  readonly #byRelease = new FairMap<Pick<ReleaseEvidence, 'alternatives' | 'hasOtherFault'>>(
    MAX_RELEASES,
  );

  addTo(disturbance: Disturbance): Disturbance {
    const [first, ...others] = disturbance.suspects;
    return { ...disturbance, suspects: [this.#of(first), ...others.map((each) => this.#of(each))] };
  }

  #of(suspect: Suspect): Suspect {
    const { party, release } = suspect;
    return release && party.workload
      ? { ...suspect, release: this.of(party.workload, release) }
      : suspect;
  }

  of({ namespace, uid }: WorkloadRef, release: ReleaseEvidence): ReleaseEvidence {
    if (release.kind === 'Pending') return release;
    const key = `${uid} ${release.template}`;
    const before = this.#byRelease.get(key);
    const isNews = before?.hasOtherFault ? release.hasOtherFault : release.alternatives.length > 0;
    const known = isNews ? release : before;
    if (known === undefined) return release;
    const { alternatives, hasOtherFault = false } = known;
    this.#byRelease.set(namespace, key, { alternatives, hasOtherFault });
    return { ...release, alternatives, hasOtherFault };
  }
}

/** Caches the latest diagnosis briefly, while the same evidence fires. */
export class DiagnosisCache {
  readonly #alternatives = new RememberedAlternatives();
  readonly #overloads = new Overloads();
  #madeMs: UnixMs = Number.NEGATIVE_INFINITY;
  #firing: readonly Evidence[] = [];
  #situation: Pick<Situation, 'findings' | 'calls'> = { findings: [], calls: new Map() };
  #disturbances: readonly Disturbance[] = [];

  readonly #use: Use;

  constructor(use: Use) {
    this.#use = use;
  }

  /** As of the latest diagnosis. */
  get calls(): Situation['calls'] {
    return this.#situation.calls;
  }

  invalidate(): void {
    this.#madeMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Returns the evidence on the last release of a workload whose pods do worse than the previous ones. It is that of
   * the diagnosis if that suspects the release, which may take a trigger.
   */
  evidenceOn(
    workload: WorkloadRef,
    {
      sinceMs,
      buildsUp,
      baseline,
    }: {
      readonly sinceMs: UnixMs;
      readonly buildsUp: boolean;
      readonly baseline: string | undefined;
    },
    nowMs: UnixMs,
  ): ReleaseEvidence | undefined {
    const suspect = this.at(nowMs)
      .flatMap(({ suspects }) => suspects)
      .find(({ party }) => party.workload?.uid === workload.uid);
    if (suspect?.release !== undefined) return suspect.release;
    const [use, { findings, calls }] = [this.#use, this.#situation];
    const found = releaseFactsOf(
      workload,
      { use, calls, flows: use(SignalStore), firing: this.#firing },
      nowMs,
    );
    // A bad predecessor that has the same fault clears nothing.
    if (found === null || found.rollout.former !== baseline) return undefined;
    const facts = { ...found, buildsUp };
    const text = whyCleared(facts);
    if (text !== null)
      return { template: facts.rollout.template, kind: 'Cleared', text, alternatives: [] };
    const own = leading(findings.filter(({ at }) => at.workload?.uid === workload.uid));
    const evidence = this.#alternatives.of(
      workload,
      releaseEvidence(facts, own, findings, sinceMs),
    );
    return evidence.fault || evidence.startupExits || evidence.hasOtherFault ? evidence : undefined;
  }

  at(nowMs: UnixMs): readonly Disturbance[] {
    const firing = this.#use(Triggers).firing();
    const isSame =
      firing.length === this.#firing.length &&
      firing.every((each, at) => each === this.#firing[at]);
    const keptMs =
      this.#situation.findings.length >= MANY.findings ? MANY.keptMs : isSame ? KEPT_MS : 0;
    if (Math.abs(nowMs - this.#madeMs) >= keptMs) {
      const situation = situationOf(this.#use, nowMs);
      this.#situation = situation;
      this.#disturbances = disturbancesOf(situation).map((each) => ({
        ...this.#alternatives.addTo(each),
        ...this.#overloads.of(each, this.#use(RequestLedger), nowMs),
        ...passedOnIn(each, this.#use),
        ...fullClaimsIn(each, this.#use, nowMs),
      }));
      this.#madeMs = nowMs;
      this.#firing = firing;
    }
    return this.#disturbances;
  }
}
