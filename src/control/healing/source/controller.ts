// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps `Incident.status.source`. Recording a release reads only the cluster, and has a queue of its own: a rollback
 * that suspends reconciliation waits for it, and must not wait for a Git host.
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

interface Tracked {
  /** What this process last stored, which the watch may not show yet; `null`: it removed the source. */
  source?: IncidentSource | null;
  /** The generation of the workload and the suspect for which nothing more is to be found. */
  settledFor?: string;
  recordAtMs: UnixMs;
  hostAtMs: UnixMs;
}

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
      .filter((each) => isAboutRelease(this.#factsOf(each)) || this.#sourceOf(each) !== undefined)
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
        const { pullRequest, earlierPullRequests } = source;
        if (Date.parse(pullRequest?.retryAt ?? '') > nowMs) return false;
        if (earlierPullRequests?.some(isUnfinished)) return true;
        return pullRequest === undefined
          ? incident.status?.state !== 'Resolved' ||
              isBeingUndone(source, this.#actionsOf(incident))
          : isUnfinished(pullRequest);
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
    const [changed, isKept, suspect] = [deployOf(facts), keepsRelease(facts), otherSuspect(facts)];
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
      .filter(({ policy }) => pullRequestSteps(policy, actionFor(source)).length > 0)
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
      isRevertDue(this.#factsOf(incident), subject.policy)
    ) {
      return this.#recordPullRequest(incident, before);
    }
    const status = before.pullRequest;
    const tracked = this.#track(incident);
    if (tracked.hostAtMs > this.#ports.clock.wallMs()) return;
    tracked.hostAtMs = this.#nextPollMs(incident);
    if (await this.#followEarlier(incident, before)) return;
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

  /** Returns whether one of the earlier pull requests has a new state. */
  async #followEarlier(incident: Incident, source: IncidentSource): Promise<boolean> {
    const { earlierPullRequests: before = [], repository: url = '' } = source;
    if (!before.some(isUnfinished)) return false;
    const repository = await this.#ports.git?.repository(url, incident.metadata.namespace);
    if (!repository?.hasToken || !isKnown(source)) return false;
    const step = { incident, source, repository, ...this.#checks(incident, source, undefined) };
    const earlierPullRequests = [];
    for (const each of before)
      earlierPullRequests.push(...(isUnfinished(each) ? await followEarlier(step, each) : [each]));
    const next = { ...source, earlierPullRequests };
    return !isSameStatus(source, next) && this.#store(incident, source, next);
  }

  #checks(incident: Incident, source: IncidentSource, subject: PullRequestSubject | undefined) {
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
