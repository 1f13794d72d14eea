// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps `Incident.status.source`. Recording a release reads only the cluster, and has a queue of its own: a rollback
 * that suspends reconciliation waits for it, and must not wait for a Git host.
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import { isActingMode } from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import type { IncidentSource, PullRequestStatus } from '../../../api/incident-source.ts';
import { GROUP, VERSION } from '../../../api/scalars.ts';
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { Task } from '../../../base/domain/tasks.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import { healableIn } from '../../../kubernetes/cache/targets.ts';
import { isSameStatus } from '../../../kubernetes/client/write-status.ts';
import { isSuspending, isTakenBack } from '../../../kubernetes/objects/healing-action.ts';
import { modeOf } from '../../change/watched-facts.ts';
import { holdsBadTemplate } from '../../gitops/bad-template.ts';
import { isKnown } from '../../gitops/commit-range.ts';
import { asSynced } from '../../gitops/hydrator.ts';
import { advancePullRequest, type Objection } from '../../gitops/pull-request.ts';
import { branchFor } from '../../gitops/pull-request-names.ts';
import { pullRequestText } from '../../gitops/source-text.ts';
import { deployHashOf } from '../../gitops/suspension.ts';
import { recordSource } from '../../incidents/writer.ts';
import { actionsByIncident } from '../diagnose/workload-history.ts';
import type { Refusals } from '../plan/refusals.ts';
import type { HealingOptions } from '../ports.ts';
import { afterReverts, earlierRelease } from '../suspension/earlier.ts';
import { type DeployQuery, deployQuery, findSource } from './find-deploy.ts';
import type { ReleaseQuery } from './find-release.ts';
import {
  actionFor,
  actionsAbout,
  asksForPullRequest,
  isBeingUndone,
  isLiveRollback,
  objectionToOpening,
  type SourcePorts,
  type Subject,
} from './pull-request-checks.ts';
import { readCommits } from './read-commits.ts';

/** Time between two reads for one Incident: a tenth of its age, within these bounds. */
const POLL_MS = { least: 5_000, most: 300_000 } as const;

interface Tracked {
  /** What this process last stored, which the watch may not show yet; `null`: it removed the source. */
  source?: IncidentSource | null;
  /** The generation of the workload and the suspect for which nothing more is to be found. */
  settledFor?: string;
  recordAtMs: UnixMs;
  hostAtMs: UnixMs;
}

const suspectOf = (status: Incident['status']) => status?.changes?.find(({ suspect }) => suspect);

/** A rollback that suspends reconciliation waits for its release to be recorded. */
const isAwaited = (status: Incident['status'], refusedAction: string | undefined): boolean =>
  status?.reason === 'FactMissing' && refusedAction === 'rollback';

/** A rollback may also be proposed for another cause, such as an outage or a deadlock, and then waits for the release. */
const isAboutRelease = (
  { spec, status }: Incident,
  actions: readonly HealingAction[],
  refusedAction: string | undefined,
): boolean =>
  spec.since !== undefined &&
  (status?.cause?.type === 'Rollout' ||
    (status?.diagnosis?.cause?.kind === 'Rollout' && status.diagnosis.release !== undefined) ||
    (status?.reason === 'OwnedByGit' &&
      (refusedAction !== 'revert' || suspectOf(status) !== undefined)) ||
    isAwaited(status, refusedAction) ||
    actions.some(isLiveRollback));

/** An application's history moves on, so what is complete stays, unless a second step of the release follows it. */
const replaces = (
  found: IncidentSource,
  before: IncidentSource | undefined,
  isRolledBack: boolean,
) => {
  if (before === undefined) return true;
  if (deployHashOf(found.deploy) !== deployHashOf(before.deploy)) return true;
  if (!found.deploy && found.templateHash !== before.templateHash) return !isRolledBack;
  return before.missing !== undefined && found.missing !== before.missing;
};

/** The same commits get no second pull request when more of their objects turn out to be affected. */
const withPullRequest = (
  found: IncidentSource,
  before: IncidentSource | undefined,
): IncidentSource =>
  before?.pullRequest?.url !== undefined && before.badRevision === found.badRevision
    ? { ...found, pullRequest: before.pullRequest }
    : found;

const isUnfinished = (status: PullRequestStatus | undefined): status is PullRequestStatus =>
  status?.state === 'Pending' || status?.state === 'Open';

/** A leader that stops must not wait for a slow host before it releases the Lease. Without it, nothing more is written. */
const untilAborted = (work: Promise<void>, signal: AbortSignal): Promise<void> =>
  new Promise((resolve, reject) => {
    const stop = (): void => resolve();
    signal.addEventListener('abort', stop);
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', stop));
  });

/** Lists the background tasks of the leader. */
export class SourceController {
  readonly #ports: SourcePorts;
  readonly #options: HealingOptions;
  readonly #refusals: Refusals | undefined;
  readonly #tracked = new Map<string, Tracked>();

  constructor(ports: SourcePorts, options: HealingOptions, refusals?: Refusals) {
    this.#refusals = refusals;
    this.#ports = ports;
    this.#options = options;
  }

  /** Lists the Incidents whose release is not recorded yet, or not completely. */
  recordTasks(): readonly Task[] {
    const { argocdNamespace } = this.#options;
    if (argocdNamespace === undefined) return [];
    const incidents = this.#ports.state.incidents();
    if (this.#tracked.size > 0) {
      const present = new Set(incidents.map(({ metadata }) => metadata.uid));
      for (const uid of this.#tracked.keys()) if (!present.has(uid)) this.#tracked.delete(uid);
    }
    // It may be opened again, for another deploy.
    for (const { metadata, status } of incidents)
      if (status?.state === 'Resolved') this.#refusals?.reverts.delete(metadata.name);
    const nowMs = this.#ports.clock.wallMs();
    return incidents
      .filter(({ status }) => status?.state !== 'Resolved')
      .filter((each) => this.#isAboutRelease(each) || this.#sourceOf(each) !== undefined)
      .filter((each) => this.#track(each).recordAtMs <= nowMs)
      .map((incident) => ({
        namespace: incident.metadata.namespace,
        run: () => this.#record(incident, argocdNamespace),
      }));
  }

  /** Lists the Incidents for which a Git host is to be asked. */
  hostTasks(watched: readonly WatchedPolicy[], signal: AbortSignal): readonly Task[] {
    if (this.#options.argocdNamespace === undefined) return [];
    const nowMs = this.#ports.clock.wallMs();
    return this.#ports.state
      .incidents()
      .filter((incident) => {
        const source = this.#sourceOf(incident);
        if (source === undefined) return false;
        const { pullRequest } = source;
        return pullRequest === undefined
          ? incident.status?.state !== 'Resolved' ||
              isBeingUndone(source, this.#actionsOf(incident))
          : isUnfinished(pullRequest) && !(Date.parse(pullRequest.retryAt ?? '') > nowMs);
      })
      .map((incident) => ({
        namespace: incident.metadata.namespace,
        run: () => untilAborted(this.#askHost(incident, watched), signal),
      }));
  }

  #track({ metadata }: Incident): Tracked {
    const tracked = this.#tracked.get(metadata.uid) ?? { recordAtMs: 0, hostAtMs: 0 };
    this.#tracked.set(metadata.uid, tracked);
    return tracked;
  }

  #sourceOf({ metadata, status }: Incident): IncidentSource | undefined {
    const { source = status?.source } = this.#tracked.get(metadata.uid) ?? {};
    return source ?? undefined;
  }

  #isAboutRelease(incident: Incident): boolean {
    return (
      this.#changed(incident) !== undefined ||
      isAboutRelease(
        incident,
        this.#actionsOf(incident),
        this.#refusals?.actionOf(incident.metadata.name),
      )
    );
  }

  #isForRollback(incident: Incident): boolean {
    const refused = this.#refusals?.actionOf(incident.metadata.name);
    return this.#actionsOf(incident).some(isLiveRollback) || isAwaited(incident.status, refused);
  }

  #changed(incident: Incident): DeployQuery | undefined {
    const planned = this.#refusals?.reverts.get(incident.metadata.name);
    // A revert may follow a rollback that has not helped.
    const follows = planned?.isLeftToGit === false && !this.#actionsOf(incident).some(isSuspending);
    return this.#isForRollback(incident) && !follows ? undefined : deployQuery(incident, planned);
  }

  /** The change that a release must have made to be named. A rollback or an opened pull request keeps its release. */
  #otherSuspect(incident: Incident) {
    const suspect = suspectOf(incident.status);
    const isRelease =
      suspect?.type === 'Template' && suspect.workload === incident.spec.subject.workload.name;
    const isInUse =
      this.#isForRollback(incident) || this.#sourceOf(incident)?.pullRequest?.url !== undefined;
    return isRelease || isInUse ? undefined : suspect;
  }

  /** A suspension depends on its deploy. Otherwise only another plan replaces one that is in use: a new leader has none. */
  #keepsDeploy(incident: Incident, changed: DeployQuery | undefined): boolean {
    const [source, actions] = [this.#sourceOf(incident), this.#actionsOf(incident)];
    if (source?.deploy === undefined) return false;
    const isInUse = source.pullRequest !== undefined || isBeingUndone(source, actions);
    const hasPlan =
      changed?.isPlanned ||
      isAwaited(incident.status, this.#refusals?.actionOf(incident.metadata.name));
    return actions.some(isSuspending) || (isInUse && !hasPlan);
  }

  #keepsRelease(incident: Incident, changed: DeployQuery | undefined): boolean {
    const source = this.#sourceOf(incident);
    if (!this.#isAboutRelease(incident)) return true;
    if (source === undefined || source.missing !== undefined || source.deploy || changed?.isPlanned)
      return false;
    return source.pullRequest !== undefined || this.#actionsOf(incident).some(isLiveRollback);
  }

  /** Returns whether the guards have agreed that the release should be undone. */
  #isRevertDue(incident: Incident, source: IncidentSource, { policy }: Subject): boolean {
    const { metadata, status } = incident;
    const changed = this.#changed(incident);
    if (changed?.isPlanned && deployHashOf(changed.deploy) !== deployHashOf(source.deploy))
      return false;
    const { reverts } = this.#refusals ?? {};
    // A rollback that would undo half of a deploy has the owner's command. The pull request of the revert undoes all of it.
    const awaitsRevert =
      status?.manualStep &&
      !reverts?.has(metadata.name) &&
      policy.spec.actions.some(asksForPullRequest('revert'));
    const isLeftToGit = source.deploy
      ? reverts?.get(metadata.name)?.isLeftToGit
      : status?.reason === 'OwnedByGit' && !awaitsRevert;
    return isLeftToGit || isBeingUndone(source, this.#actionsOf(incident));
  }

  #actionsOf({ metadata }: Incident): readonly HealingAction[] {
    return (
      actionsByIncident(this.#ports.state.actions(metadata.namespace)).get(metadata.name) ?? []
    );
  }

  #nextPollMs({ metadata }: Incident): UnixMs {
    const nowMs = this.#ports.clock.wallMs();
    const ageMs = nowMs - Date.parse(metadata.creationTimestamp);
    return nowMs + Math.min(POLL_MS.most, Math.max(POLL_MS.least, ageMs / 10));
  }

  async #record(incident: Incident, argocdNamespace: string): Promise<void> {
    const { metadata, spec } = incident;
    const tracked = this.#track(incident);
    const before = this.#sourceOf(incident);
    const isRolledBack = this.#actionsOf(incident).some(isLiveRollback);
    const workload = this.#ports.state
      .workloads(metadata.namespace)
      .find(({ ref }) => ref.uid === spec.subject.workload.uid);
    const changed = this.#changed(incident);
    if (this.#keepsDeploy(incident, changed)) return;
    const isKept = this.#keepsRelease(incident, changed);
    const suspect = this.#otherSuspect(incident);
    const key = JSON.stringify([
      workload?.generation,
      suspect?.name,
      suspect?.time,
      isKept,
      changed,
    ]);
    if (workload === undefined || tracked.settledFor === key || (isKept && !suspect)) return;
    const sinceMs = Date.parse(spec.since ?? '');
    const query: ReleaseQuery = {
      workload,
      sinceMs,
      isRolledBack,
      argocdNamespace,
      suspect,
      corrected: (origin) => afterReverts(this.#ports, metadata.namespace, origin),
      earlier: earlierRelease(this.#ports, workload.ref, metadata.name),
    };
    const found = await findSource(this.#ports, query, changed);
    const isNew =
      typeof found !== 'string' &&
      (!isKept || found.deploy !== undefined) &&
      replaces(found, before, isRolledBack);
    // The suspect may be found after the release was recorded.
    const isStored =
      found === 'unrelated'
        ? await this.#store(incident, before, undefined)
        : !isNew || (await this.#store(incident, before, withPullRequest(found, before)));
    const isFinal =
      typeof found === 'string'
        ? found !== 'unknown'
        : this.#sourceOf(incident)?.missing === undefined;
    // Until its controller has seen a change, the newest template has no ReplicaSet.
    if (isStored && isFinal && workload.observedGeneration >= workload.generation)
      tracked.settledFor = key;
    else tracked.recordAtMs = this.#nextPollMs(incident);
  }

  /** The policy that asks for a pull request in a mode that acts. */
  #subjectOf(
    { metadata, spec }: Incident,
    source: IncidentSource,
    watched: readonly WatchedPolicy[],
  ) {
    return watched
      .filter(({ policy }) => policy.metadata.namespace === metadata.namespace)
      .filter(({ policy }) => policy.spec.actions.some(asksForPullRequest(actionFor(source))))
      .filter(({ policy }) => isActingMode(modeOf(this.#ports, this.#options, policy)))
      .toSorted((a, b) => b.policy.spec.priority - a.policy.spec.priority)
      .flatMap(({ policy, targets }) =>
        healableIn(targets)
          .filter(({ ref }) => ref.uid === spec.subject.workload.uid)
          .map((workload) => ({ policy, workload })),
      )[0];
  }

  /** The next round sends it. */
  async #recordPullRequest(incident: Incident, before: IncidentSource): Promise<void> {
    const { namespace } = incident.metadata;
    const listed = await this.#ports.git?.repository(before.repository ?? '', namespace);
    const state = isKnown(asSynced(before))
      ? { state: 'Pending' as const }
      : { state: 'NotOpened' as const, message: before.missing };
    const pullRequest = { ...state, branch: branchFor(incident, before, listed?.naming) };
    const isStored = await this.#store(incident, before, { ...before, pullRequest });
    this.#track(incident).hostAtMs = isStored ? 0 : this.#nextPollMs(incident);
  }

  async #askHost(incident: Incident, watched: readonly WatchedPolicy[]): Promise<void> {
    const { git } = this.#ports;
    const before = this.#sourceOf(incident);
    if (before === undefined) return;
    const subject = this.#subjectOf(incident, before, watched);
    if (
      before.pullRequest === undefined &&
      subject &&
      this.#isRevertDue(incident, before, subject)
    ) {
      return this.#recordPullRequest(incident, before);
    }
    const status = before.pullRequest;
    const tracked = this.#track(incident);
    if (tracked.hostAtMs > this.#ports.clock.wallMs()) return;
    tracked.hostAtMs = this.#nextPollMs(incident);
    if (!isKnown(asSynced(before)) || (status === undefined && before.files !== undefined)) return;
    const { namespace } = incident.metadata;
    const source = await readCommits(this.#ports, before, {
      ...incident.spec.subject.workload,
      namespace,
    });
    if (!isUnfinished(status)) return void (await this.#store(incident, before, source));
    const repository = await git?.repository(source.repository ?? '', namespace);
    const message =
      source.missing ??
      `the administrator has not listed ${source.repository} with a token or an App for namespace ${namespace}`;
    const pullRequest =
      repository?.hasToken && isKnown(source)
        ? await advancePullRequest({
            incident,
            source,
            status,
            repository,
            hasPrimary:
              this.#ports.group(incident.spec.subject.workload.uid)?.replication !== undefined,
            ...this.#checks(incident, source, subject),
          })
        : { ...status, message };
    await this.#store(incident, before, { ...source, pullRequest });
  }

  #checks(incident: Incident, source: IncidentSource, subject: Subject | undefined) {
    const { metadata, spec } = incident;
    const { clock, leadership } = this.#ports;
    const workload = { ...spec.subject.workload, namespace: metadata.namespace };
    const all = this.#ports.state.actions(metadata.namespace);
    const isHarmful = actionsAbout(source, this.#actionsOf(incident)).some((each) =>
      isTakenBack(each, all),
    );
    const harm = 'more requests failed with the previous version, so the revert was taken back';
    return {
      nowMs: () => clock.wallMs(),
      holdsBadTemplate: async () =>
        isHarmful
          ? ({ answer: 'No', message: harm } as const)
          : holdsBadTemplate(this.#ports, source, workload, null),
      objection: async (write: 'open' | 'close'): Promise<Objection | null> => {
        // Closing undoes a change of ours, which no pause holds back.
        if (write === 'close')
          return leadership.mayWrite(metadata.namespace)
            ? null
            : { message: 'this replica is not the leader' };
        if (isHarmful) return { message: harm, isFinal: true };
        return subject === undefined
          ? { message: 'no policy in mode Approve or Auto asks for it any more' }
          : objectionToOpening(this.#ports, this.#options, subject, {
              source,
              actions: this.#actionsOf(incident),
            });
      },
    };
  }

  /** Returns whether the Incident now has this source. @param before what it was computed from */
  async #store(
    incident: Incident,
    before: IncidentSource | undefined,
    source: IncidentSource | undefined,
  ) {
    const { cluster, events } = this.#ports;
    if (!isSameStatus(this.#sourceOf(incident), before)) return false;
    if (isSameStatus(before, source)) return true;
    if (!(await recordSource(cluster, incident.metadata, source))) return false;
    this.#track(incident).source = source ?? null;
    const { pullRequest } = source ?? {};
    if (
      pullRequest &&
      pullRequest.state !== 'Pending' &&
      pullRequest.state !== before?.pullRequest?.state
    ) {
      const { namespace, name, uid } = incident.metadata;
      events.emit({
        type: pullRequest.state === 'NotOpened' ? 'Warning' : 'Normal',
        reason: 'PullRequestChanged',
        action: actionFor(source),
        note: `pull request ${pullRequest.url ?? 'to revert the release'}: ${pullRequestText(pullRequest)}`.slice(
          0,
          1024,
        ),
        regarding: { apiVersion: `${GROUP}/${VERSION}`, kind: 'Incident', namespace, name, uid },
      });
    }
    return true;
  }
}
