// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps `Incident.status.source`: the release from Git that an Incident is about, and the pull request that reverts
 * it. The leader's loop (`operator/manager/loop.ts`) runs two lists of background tasks from here.
 *
 * `recordTasks` finds the release by reading only the cluster (`find-deploy.ts`, `find-release.ts`). `hostTasks` then
 * reads its commits from the Git host (`read-commits.ts`), and opens and follows the pull request. The lists have
 * separate queues: a rollback that suspends reconciliation waits for its release to be recorded, and must not wait
 * for a Git host. The decisions are in `decide.ts`.
 */
import type { HealingAction } from '../../../api/healing-action.ts';
import { isActingMode } from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import type { IncidentSource } from '../../../api/incident-source.ts';
import { GROUP, VERSION } from '../../../api/scalars.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Task } from '../../../base/domain/runtime/tasks.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import { healableIn } from '../../../kubernetes/cache/targets.ts';
import { isSameStatus } from '../../../kubernetes/client/write-status.ts';
import { isTakenBack } from '../../../kubernetes/objects/healing-action.ts';
import { modeOf } from '../../change/watched-facts.ts';
import { holdsBadTemplate } from '../../gitops/bad-template.ts';
import { isKnown } from '../../gitops/commit-range.ts';
import { asSynced } from '../../gitops/hydrator.ts';
import { advancePullRequest, followEarlier, type Objection } from '../../gitops/pull-request.ts';
import { branchFor } from '../../gitops/pull-request-names.ts';
import { pullRequestText } from '../../gitops/source-text.ts';
import { recordSource } from '../../incidents/writer.ts';
import { actionsByIncident } from '../diagnose/faults/workload-history.ts';
import type { Refusals } from '../plan/refusals.ts';
import type { HealingOptions } from '../ports.ts';
import { afterReverts, earlierRelease } from '../suspension/earlier.ts';
import {
  deployOf,
  isAboutRelease,
  isRevertDue,
  isUnfinished,
  keepsDeploy,
  keepsRelease,
  otherSuspect,
  replaces,
  type SourceFacts,
  withPullRequest,
} from './decide.ts';
import { findSource } from './find-deploy.ts';
import type { ReleaseQuery } from './find-release.ts';
import {
  actionFor,
  actionsAbout,
  isBeingUndone,
  isLiveRollback,
  objectionToOpening,
  type PullRequestSubject,
  pullRequestSteps,
  type SourcePorts,
} from './pull-request-checks.ts';
import { readCommits } from './read-commits.ts';

/** Time between two reads for one Incident: a tenth of its age, within these bounds. */
const POLL_MS = { least: 5_000, most: 300_000 } as const;
const MAX_NOTE_LENGTH = 1024;

/** What this process remembers about one Incident. */
interface Tracked {
  /** What this process last stored, which the watch may not show yet; `null`: it removed the source. */
  source?: IncidentSource | null;
  /** The inputs of the last search whose result was final. The search is repeated only when they change. */
  settledFor?: string;
  /** When the cluster is next read. */
  recordAtMs: UnixMs;
  /** When the Git host is next queried. */
  hostAtMs: UnixMs;
}

/**
 * Waits for the work, but only until the signal aborts. A leader that stops must not wait for a slow Git host before it
 * releases the Lease. Without the Lease, the work writes nothing more.
 */
const untilAborted = (work: Promise<void>, signal: AbortSignal): Promise<void> =>
  new Promise((resolve, reject) => {
    const stop = (): void => resolve();
    signal.addEventListener('abort', stop);
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', stop));
  });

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

  /**
   * Lists the Incidents whose release is not recorded yet, or not completely. It also cleans up: it forgets what was
   * tracked for deleted Incidents, and the planned reverts of resolved ones.
   */
  recordTasks(): readonly Task[] {
    const { argocdNamespace } = this.#options;
    // The option is absent only in a replay, which does not look for sources.
    if (argocdNamespace === undefined) return [];
    const incidents = this.#ports.state.incidents();
    if (this.#tracked.size > 0) {
      const present = new Set(incidents.map(({ metadata }) => metadata.uid));
      for (const uid of this.#tracked.keys()) if (!present.has(uid)) this.#tracked.delete(uid);
    }
    // A resolved Incident may be reopened for another deploy, so its planned revert is forgotten.
    for (const { metadata, status } of incidents)
      if (status?.state === 'Resolved') this.#refusals?.reverts.delete(metadata.name);
    const nowMs = this.#ports.clock.wallMs();
    return incidents
      .filter(({ status }) => status?.state !== 'Resolved')
      .filter((each) => isAboutRelease(this.#factsOf(each)) || this.#sourceOf(each) !== undefined)
      .filter((each) => this.#track(each).recordAtMs <= nowMs)
      .map((incident) => ({
        namespace: incident.metadata.namespace,
        run: () => this.#record(incident, argocdNamespace),
      }));
  }

  /** Lists the Incidents for which a Git host must be queried. */
  hostTasks(watched: readonly WatchedPolicy[], signal: AbortSignal): readonly Task[] {
    if (this.#options.argocdNamespace === undefined) return [];
    const nowMs = this.#ports.clock.wallMs();
    return this.#ports.state
      .incidents()
      .filter((incident) => this.#needsHost(incident, nowMs))
      .map((incident) => ({
        namespace: incident.metadata.namespace,
        run: () => untilAborted(this.#syncWithHost(incident, watched), signal),
      }));
  }

  /**
   * Returns whether there is anything to ask the Git host. A pull request is followed until it is finished, even after
   * its Incident is resolved. Nothing is asked before the `retryAt` of the current one.
   */
  #needsHost(incident: Incident, nowMs: UnixMs): boolean {
    const source = this.#sourceOf(incident);
    if (source === undefined) return false;
    const { pullRequest, earlierPullRequests } = source;
    if (Date.parse(pullRequest?.retryAt ?? '') > nowMs) return false;
    if (earlierPullRequests?.some(isUnfinished)) return true;
    if (pullRequest !== undefined) return isUnfinished(pullRequest);
    // There is no pull request yet. One may still become due after the Incident is resolved, since undoing the release
    // in the cluster leaves it in Git.
    return (
      incident.status?.state !== 'Resolved' || isBeingUndone(source, this.#actionsOf(incident))
    );
  }

  /** Returns what is remembered about an Incident, for the caller to change. Creates the entry if it is missing. */
  #track({ metadata }: Incident): Tracked {
    return this.#tracked.getOrInsert(metadata.uid, { recordAtMs: 0, hostAtMs: 0 });
  }

  /** Returns the source that this process last stored, or else the one that the watch shows. */
  #sourceOf({ metadata, status }: Incident): IncidentSource | undefined {
    // The default applies only to `undefined`. So `null`, for a source that we removed, hides the watch's stale one.
    const { source = status?.source } = this.#tracked.get(metadata.uid) ?? {};
    return source ?? undefined;
  }

  #factsOf(incident: Incident): SourceFacts {
    const { name } = incident.metadata;
    return {
      incident,
      source: this.#sourceOf(incident),
      actions: this.#actionsOf(incident),
      refused: this.#refusals?.stepOf(name),
      planned: this.#refusals?.reverts.get(name),
      isRevertDecided: this.#refusals?.reverts.has(name) === true,
    };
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

  /**
   * Searches the cluster for the release of an Incident, and stores what it finds. The search is skipped if the
   * recorded source has to stay, or if nothing has changed since the last final result.
   */
  async #record(incident: Incident, argocdNamespace: string): Promise<void> {
    const { metadata, spec } = incident;
    const tracked = this.#track(incident);
    const before = this.#sourceOf(incident);
    const isRolledBack = this.#actionsOf(incident).some(isLiveRollback);
    const workload = this.#ports.state
      .workloads(metadata.namespace)
      .find(({ ref }) => ref.uid === spec.subject.workload.uid);
    const facts = this.#factsOf(incident);
    if (keepsDeploy(facts)) return;
    const deploy = deployOf(facts);
    const isReleaseKept = keepsRelease(facts);
    const suspect = otherSuspect(facts);
    const inputs = JSON.stringify([
      workload?.generation,
      suspect?.name,
      suspect?.time,
      isReleaseKept,
      deploy,
    ]);
    if (workload === undefined || tracked.settledFor === inputs) return;
    // A release that is kept is still checked against a suspect, which may be named after the release was recorded.
    if (isReleaseKept && !suspect) return;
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
    const result = await findSource(this.#ports, query, deploy);
    // The result is a source, or a word that says why there is none. A kept release gives way only to a deploy.
    const shouldReplace =
      typeof result !== 'string' &&
      (!isReleaseKept || result.deploy !== undefined) &&
      replaces(result, before, isRolledBack);
    let isStored = true;
    // The release did not make the suspect change, so a source that was recorded for it is removed.
    if (result === 'unrelated') isStored = await this.#store(incident, before, undefined);
    if (shouldReplace)
      isStored = await this.#store(incident, before, withPullRequest(result, before));
    // The search is repeated later unless it gave a definite, complete result.
    const isFinal =
      typeof result === 'string'
        ? result !== 'unknown'
        : this.#sourceOf(incident)?.missing === undefined;
    // Until the workload's controller has seen a change, the newest template has no ReplicaSet, so the search may have
    // missed it.
    const isObserved = workload.observedGeneration >= workload.generation;
    if (isStored && isFinal && isObserved) tracked.settledFor = inputs;
    else tracked.recordAtMs = this.#nextPollMs(incident);
  }

  /** Returns the workload, with the policy of highest priority that asks for a pull request in a mode that acts. */
  #subjectOf(
    { metadata, spec }: Incident,
    source: IncidentSource,
    watched: readonly WatchedPolicy[],
  ) {
    return watched
      .filter(({ policy }) => policy.metadata.namespace === metadata.namespace)
      .filter(({ policy }) => pullRequestSteps(policy, actionFor(source)).length > 0)
      .filter(({ policy }) => isActingMode(modeOf(this.#ports, this.#options, policy)))
      .toSorted((a, b) => b.policy.spec.priority - a.policy.spec.priority)
      .flatMap(({ policy, targets }) =>
        healableIn(targets)
          .filter(({ ref }) => ref.uid === spec.subject.workload.uid)
          .map((workload) => ({ policy, workload })),
      )[0];
  }

  /** Records that a pull request is due. The next task for the Git host opens it. */
  async #recordPullRequest(incident: Incident, before: IncidentSource): Promise<void> {
    const { namespace } = incident.metadata;
    const listed = await this.#ports.git?.repository(before.repository ?? '', namespace);
    // Without the repository and both commits, there is nothing to revert.
    const state = isKnown(asSynced(before))
      ? { state: 'Pending' as const }
      : { state: 'NotOpened' as const, message: before.missing };
    const pullRequest = { ...state, branch: branchFor(incident, before, listed?.naming) };
    const isStored = await this.#store(incident, before, { ...before, pullRequest });
    // 0 makes the next task go to the host at once.
    this.#track(incident).hostAtMs = isStored ? 0 : this.#nextPollMs(incident);
  }

  /**
   * Takes one step: records that a pull request is due, follows earlier ones, or reads the commits and advances the
   * current one.
   */
  async #syncWithHost(incident: Incident, watched: readonly WatchedPolicy[]): Promise<void> {
    const { git } = this.#ports;
    const before = this.#sourceOf(incident);
    if (before === undefined) return;
    const subject = this.#subjectOf(incident, before, watched);
    const current = before.pullRequest;
    // This step comes before the check of `hostAtMs`, so that a due pull request does not wait for the next poll.
    if (current === undefined && subject && isRevertDue(this.#factsOf(incident), subject.policy))
      return this.#recordPullRequest(incident, before);
    const tracked = this.#track(incident);
    if (tracked.hostAtMs > this.#ports.clock.wallMs()) return;
    tracked.hostAtMs = this.#nextPollMs(incident);
    // If that has stored a new source, `before` is outdated, so the rest is left to the next task.
    if (await this.#followEarlier(incident, before)) return;
    // Without a pull request, the commits are read only once.
    const hasReadCommits = before.files !== undefined;
    if (!isKnown(asSynced(before)) || (current === undefined && hasReadCommits)) return;
    const { namespace } = incident.metadata;
    const source = await readCommits(this.#ports, before, {
      ...incident.spec.subject.workload,
      namespace,
    });
    // With no pull request to advance, only the commits are stored.
    if (!isUnfinished(current)) {
      await this.#store(incident, before, source);
      return;
    }
    // Advance the pull request, or record why the host cannot be used for it.
    const repository = await git?.repository(source.repository ?? '', namespace);
    const message =
      source.missing ??
      `the administrator has not listed ${source.repository} with a token or an App for namespace ${namespace}`;
    const pullRequest =
      repository?.hasToken && isKnown(source)
        ? await advancePullRequest({
            incident,
            source,
            status: current,
            repository,
            hasPrimary:
              this.#ports.group(incident.spec.subject.workload.uid)?.replication !== undefined,
            ...this.#clusterChecks(incident, source, subject),
          })
        : { ...current, message };
    await this.#store(incident, before, { ...source, pullRequest });
  }

  /**
   * Follows the unfinished earlier pull requests on the host, and stores their states. Returns whether it stored a
   * change.
   */
  async #followEarlier(incident: Incident, source: IncidentSource): Promise<boolean> {
    const { earlierPullRequests: before = [], repository: url = '' } = source;
    if (!before.some(isUnfinished)) return false;
    const repository = await this.#ports.git?.repository(url, incident.metadata.namespace);
    if (!repository?.hasToken || !isKnown(source)) return false;
    const step = {
      incident,
      source,
      repository,
      ...this.#clusterChecks(incident, source, undefined),
    };
    const earlierPullRequests = [];
    for (const each of before)
      earlierPullRequests.push(...(isUnfinished(each) ? await followEarlier(step, each) : [each]));
    const next = { ...source, earlierPullRequests };
    return !isSameStatus(source, next) && this.#store(incident, source, next);
  }

  /** Builds the callbacks with which the code for pull requests checks the cluster before each write to the host. */
  #clusterChecks(
    incident: Incident,
    source: IncidentSource,
    subject: PullRequestSubject | undefined,
  ) {
    const { metadata, spec } = incident;
    const { clock, leadership } = this.#ports;
    const workload = { ...spec.subject.workload, namespace: metadata.namespace };
    const all = this.#ports.state.actions(metadata.namespace);
    // If undoing the release in the cluster made things worse, Git must not be reverted either.
    const isHarmful = actionsAbout(source, this.#actionsOf(incident)).some((each) =>
      isTakenBack(each, all),
    );
    const harm = 'more requests failed with the previous version, so the revert was taken back';
    return {
      nowMs: () => clock.wallMs(),
      // A harmful revert is reported as if Git no longer had the bad release, which closes its pull request.
      holdsBadTemplate: async () =>
        isHarmful
          ? ({ answer: 'No', message: harm } as const)
          : holdsBadTemplate(this.#ports, source, workload, null),
      objection: async (write: 'open' | 'close'): Promise<Objection | null> => {
        // Closing only undoes the operator's own change, so a pause does not block it.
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

  /**
   * Writes the source, and emits an Event if its pull request has a new state. Returns whether the source is stored.
   * @param before the source that it was computed from; nothing is written if another task has replaced that
   */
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
    const hasNewState = pullRequest?.state !== before?.pullRequest?.state;
    if (pullRequest && pullRequest.state !== 'Pending' && hasNewState) {
      const { namespace, name, uid } = incident.metadata;
      const note = `pull request ${pullRequest.url ?? 'to revert the release'}: ${pullRequestText(pullRequest)}`;
      events.emit({
        type: pullRequest.state === 'NotOpened' ? 'Warning' : 'Normal',
        reason: 'PullRequestChanged',
        action: actionFor(source),
        note: note.slice(0, MAX_NOTE_LENGTH),
        regarding: { apiVersion: `${GROUP}/${VERSION}`, kind: 'Incident', namespace, name, uid },
      });
    }
    return true;
  }
}
