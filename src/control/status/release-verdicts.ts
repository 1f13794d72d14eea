// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps the ReleaseVerdict of every selected workload. Every replica has its analysis worker compare releases, so that
 * a new leader continues a comparison. Only the leader writes.
 */

import { detectorOf } from '../../api/healing-policy.ts';
import { selectingTarget } from '../../api/policy-target.ts';
import {
  type Release,
  type ReleaseVerdict,
  VERDICTS,
  verdictName,
} from '../../api/release-verdict.ts';
import { API_VERSION } from '../../api/scalars.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { ApiReply } from '../../base/domain/cluster/cluster.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import {
  type ComparedRelease,
  isSameRelease,
  releaseText,
  type WatchedRelease,
} from '../../base/domain/diagnosis/release.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import type { Task } from '../../base/domain/runtime/tasks.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { healableIn } from '../../kubernetes/cache/targets.ts';
import { writeStatus } from '../../kubernetes/client/write-status.ts';
import { parseReleaseVerdict } from '../../kubernetes/objects/parse-kinds.ts';
import { VerdictReader } from '../healing/diagnose/release/reader.ts';
import { deletion } from '../incidents/retention.ts';
import { gateResult } from './gate-result.ts';
import type { StatusPorts } from './ports.ts';
import { nextHistory } from './release-history.ts';

/** As long as a slice of requests. */
const POLL_MS = 5_000;
/** Objects created in one namespace for each poll: a first start must not use up the client's rate limit. */
const CREATED_PER_POLL = 10;
/** Pause for a namespace whose objects cannot be created, for example because the CRD is missing. */
const REFUSED_MS = 60_000;
/** Verdicts outlive a policy that is deleted and applied again. */
const UNSELECTED_MS = 600_000;

interface Ports extends Pick<StatusPorts, 'clock' | 'cluster' | 'events' | 'log' | 'state'> {
  readonly analysis: Pick<StatusPorts['analysis'], 'query'>;
}

interface Selected extends Pick<WatchedRelease, 'containers' | 'params'> {
  readonly facts: WorkloadFacts;
}

/** By workload uid. The first policy with a `rolloutRegression` trigger decides how a workload is compared. */
const selectedBy = oncePer((watched: readonly WatchedPolicy[]) => {
  const rows = watched.map(({ policy, targets }) => ({
    policy,
    workloads: healableIn(targets),
    trigger: policy.spec.triggers.map(detectorOf).find(({ type }) => type === 'RolloutRegression'),
  }));
  const selected = new Map<string, Selected>();
  const ordered = rows.toSorted((a, b) => Number(!a.trigger) - Number(!b.trigger));
  for (const { policy, workloads, trigger } of ordered) {
    for (const facts of workloads) {
      if (selected.has(facts.ref.uid)) continue;
      const containers = selectingTarget(policy, facts)?.containers;
      selected.set(facts.ref.uid, { facts, containers, params: trigger?.params ?? {} });
    }
  }
  return selected;
});

const byPlace = oncePer(
  (all: readonly ReleaseVerdict[]) =>
    new Map(all.map((each) => [`${each.metadata.namespace}/${each.metadata.name}`, each])),
);

export class ReleaseVerdicts {
  readonly #ports: Ports;
  readonly #causes: VerdictReader;
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #isPolling = false;
  /** The result of the last poll, until it is handed out as tasks. */
  #compared: readonly (readonly [WatchedRelease, ComparedRelease])[] | null = null;
  /** By namespace. */
  readonly #refusedAtMs = new Map<string, MonoMs>();
  /** By uid of the ReleaseVerdict. */
  #unselectedAtMs = new Map<string, MonoMs>();

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#causes = new VerdictReader(ports);
  }

  /** Advances the comparisons, if that is due. Returns at once. */
  round(policies: readonly WatchedPolicy[]): void {
    const { analysis, clock } = this.#ports;
    if (this.#isPolling || clock.monoMs() < this.#dueAtMs) return;
    this.#dueAtMs = clock.monoMs() + POLL_MS;
    const watched = [...selectedBy(policies).values()].map((each) => this.#watched(each));
    this.#isPolling = true;
    this.#compared = null;
    void analysis
      .query({ kind: 'releases', watched, nowMs: clock.wallMs() })
      .then(({ releases }) => {
        const byUid = new Map(releases.map((each) => [each.workloadUid, each]));
        this.#compared = watched.flatMap((each) => {
          const found = each.current === null ? undefined : byUid.get(each.workload.uid);
          return found === undefined ? [] : [[each, found] as const];
        });
      })
      // A worker that is away is reported elsewhere. Nothing is written, so `gate` sees no progress.
      .catch(() => undefined)
      .finally(() => {
        this.#isPolling = false;
      });
  }

  /** Lists the writes that the last poll calls for. */
  tasks(policies: readonly WatchedPolicy[]): readonly Task[] {
    const compared = this.#compared;
    if (compared === null) return [];
    this.#compared = null;
    const nowMs = this.#ports.clock.monoMs();
    for (const [namespace, atMs] of this.#refusedAtMs)
      if (nowMs - atMs >= REFUSED_MS) this.#refusedAtMs.delete(namespace);
    const namespaces = Map.groupBy(compared, ([{ workload }]) => workload.namespace);
    const writes = [...namespaces].flatMap(([namespace, own]) => {
      const isStored = ([{ workload }]: (typeof own)[number]) => this.#at(workload) !== undefined;
      const room = this.#refusedAtMs.has(namespace) ? 0 : CREATED_PER_POLL;
      const due = [
        ...own.filter(isStored),
        ...own.filter((each) => !isStored(each)).slice(0, room),
      ];
      return due.flatMap(([watched, release]) => {
        const isChanged = this.#historyOf(this.#storedFor(watched.workload), watched, release);
        const run = () => this.#write(watched, release, policies);
        return isChanged || release.suspicion ? [{ namespace, run }] : [];
      });
    });
    return [...writes, ...this.#deletions(selectedBy(policies), nowMs)];
  }

  /** The object with the workload's name, which may be that of an earlier workload. */
  #at(workload: WorkloadRef): ReleaseVerdict | undefined {
    const place = `${workload.namespace}/${verdictName(workload)}`;
    return byPlace(this.#ports.state.verdicts()).get(place);
  }

  #storedFor(workload: WorkloadRef): ReleaseVerdict | undefined {
    const found = this.#at(workload);
    return found?.spec.workload.uid === workload.uid ? found : undefined;
  }

  #watched({ facts, ...settings }: Selected): WatchedRelease {
    const current = this.#ports.state.releaseOf(facts);
    const [newest] = this.#storedFor(facts.ref)?.status.releases ?? [];
    const isAborted = facts.update.isAborted === true;
    const isStored =
      current !== null &&
      newest !== undefined &&
      newest.verdict !== 'Pending' &&
      isSameRelease(newest, current) &&
      isAborted === (newest.aborted === true);
    const isBad = isStored && newest.verdict === 'Bad';
    const isWorse = current !== null && newest?.worse === true && isSameRelease(newest, current);
    return {
      workload: facts.ref,
      current,
      isAborted,
      isBad,
      isWorse,
      isWanted: !isStored,
      ...settings,
    };
  }

  #historyOf(
    stored: ReleaseVerdict | undefined,
    { isAborted }: WatchedRelease,
    release: ComparedRelease,
  ) {
    const nowMs = this.#ports.clock.wallMs();
    return nextHistory(stored?.status.releases ?? [], release, { isAborted, nowMs });
  }

  async #write(
    watched: WatchedRelease,
    compared: ComparedRelease,
    policies: readonly WatchedPolicy[],
  ): Promise<void> {
    const release = gateResult(
      compared,
      await this.#causes.verdictOn(compared.suspicion, policies),
    );
    const { workload } = watched;
    const stored = this.#storedFor(workload) ?? (await this.#create(workload));
    const history = stored && this.#historyOf(stored, watched, release);
    if (!stored || !history) return;
    const { releases, decided } = history;
    const reply = await writeStatus(this.#ports.cluster, VERDICTS.resource, stored, { releases });
    if (reply.kind !== 'ok') return this.#noteRefusal(workload, reply);
    for (const each of decided) this.#emit(workload, stored, each);
  }

  /** `null`: it is tried again after a later poll. */
  async #create(workload: WorkloadRef): Promise<ReleaseVerdict | null> {
    const { cluster } = this.#ports;
    const { namespace, ...ref } = workload;
    const earlier = this.#at(workload);
    if (earlier !== undefined) {
      await cluster.send(deletion(VERDICTS.resource, earlier.metadata));
      return null;
    }
    const reply = await cluster.send({
      verb: 'create',
      ...VERDICTS,
      namespace,
      body: {
        apiVersion: API_VERSION,
        kind: 'ReleaseVerdict',
        metadata: { namespace, name: verdictName(workload), ownerReferences: [ref] },
        spec: { workload: ref },
      },
    });
    if (reply.kind === 'ok') return parseReleaseVerdict(reply.body);
    this.#noteRefusal(workload, reply);
    return null;
  }

  #noteRefusal({ namespace, name }: WorkloadRef, reply: ApiReply): void {
    const isLasting = reply.kind === 'refused' && [403, 404].includes(reply.status);
    if (!isLasting || this.#refusedAtMs.has(namespace)) return;
    this.#refusedAtMs.set(namespace, this.#ports.clock.monoMs());
    this.#ports.log.warn('the verdict on a release could not be stored', {
      entity: `${namespace}/${name}`,
      reason: reply.message,
    });
  }

  #emit(regarding: WorkloadRef, { metadata }: ReleaseVerdict, release: Release): void {
    if (release.verdict === 'Pending') return;
    const { namespace, name, uid, resourceVersion } = metadata;
    const kind = 'ReleaseVerdict';
    this.#ports.events.emit({
      type: release.verdict === 'Bad' ? 'Warning' : 'Normal',
      reason: `Release${release.verdict}`,
      action: 'Compare',
      note: releaseText(release).slice(0, 1024),
      regarding,
      related: { apiVersion: API_VERSION, kind, namespace, name, uid, resourceVersion },
    });
  }

  /** The garbage collector deletes the objects of deleted workloads; these are of workloads that no policy selects. */
  #deletions(selected: ReadonlyMap<string, Selected>, nowMs: MonoMs): readonly Task[] {
    const { state, cluster } = this.#ports;
    const unselected = state.verdicts().filter(({ spec }) => !selected.has(spec.workload.uid));
    const since = new Map(
      unselected.map(({ metadata: { uid } }) => [uid, this.#unselectedAtMs.get(uid) ?? nowMs]),
    );
    this.#unselectedAtMs = since;
    return unselected
      .filter(({ metadata }) => nowMs - (since.get(metadata.uid) ?? nowMs) >= UNSELECTED_MS)
      .map(({ metadata }) => ({
        namespace: metadata.namespace,
        run: () => {
          this.#unselectedAtMs.delete(metadata.uid);
          return cluster.send(deletion(VERDICTS.resource, metadata));
        },
      }));
  }
}
