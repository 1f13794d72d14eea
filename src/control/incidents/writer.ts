// SPDX-License-Identifier: Apache-2.0
/**
 * The only code that creates an Incident or changes its status. Controllers say what they found; the writer adds the
 * times and the text, skips writes that change nothing, and emits the Event, the log line and the metric.
 */

import type { Incident, IncidentStatus, Told, Violation } from '../../api/incident.ts';
import type { IncidentPlot } from '../../api/incident-plot.ts';
import type { IncidentSource } from '../../api/incident-source.ts';
import { GROUP, VERSION } from '../../api/scalars.ts';
import type { GitBaseline } from '../../api/suspension.ts';
import type { ApiReply, ClusterPort } from '../../base/domain/cluster/cluster.ts';
import { FairMap } from '../../base/domain/runtime/bounded-cache.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { isSameStatus, writeStatus } from '../../kubernetes/client/write-status.ts';
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import { eventFor } from './events.ts';
import { impactLevelsOf } from './impact-level.ts';
import { type Detection, newIncident } from './new-incident.ts';
import type { Outcome } from './outcome.ts';
import type { IncidentPorts } from './ports.ts';
import { type IncidentReport, nextStatus } from './status.ts';
import { factsOf } from './text/facts.ts';
import { withText } from './text/stored.ts';

const INCIDENTS = { group: GROUP, version: VERSION, resource: 'incidents' } as const;

/** Backoff for a namespace that refused an Incident, for example because of a quota. */
const RETRY_MS = 60_000;
const MAX_PRUNED = 256;

/** A CRD that was not upgraded drops the counts, which must not be written again in every round. */
const countsRetryAtMs = new WeakMap<ClusterPort, MonoMs>();

const withoutCounts = ({ occurrences: _, current: __, ...status }: IncidentStatus) => status;

/** Opens, updates and closes Incidents for one controller. */
export class IncidentWriter {
  readonly #ports: IncidentPorts;
  /** By namespace, oldest first. */
  readonly #retryAtMs = new Map<string, MonoMs>();
  /** By uid, the last status of which the API server dropped some fields, and the version that it became. */
  readonly #pruned = new FairMap<{ readonly version: unknown; readonly status: IncidentStatus }>(
    MAX_PRUNED,
  );

  constructor(ports: IncidentPorts) {
    this.#ports = ports;
  }

  /**
   * Creates an Incident; its status follows with the first report.
   * @returns false if it could not be created, or exists already: then it may be closed, which the watch will show
   */
  async open(detection: Detection): Promise<boolean> {
    const { cluster, clock, log, state } = this.#ports;
    const cause = detection.kind === 'trigger' ? detection.cause : undefined;
    const pod = cause && state.podsOf(cause.uid).find(({ facts }) => !facts.deleting);
    const body = newIncident(detection, pod?.facts);
    const { namespace, name } = body.metadata;
    if (this.#isBackingOff(namespace)) return false;
    const reply = await cluster.send({ verb: 'create', ...INCIDENTS, namespace, body });
    if (reply.kind === 'ok') return true;
    if (reply.kind === 'refused' && reply.status === 409) return false;
    // A CRD that was not upgraded requires a pod, which the affected workload has.
    if (reply.kind === 'refused' && reply.status === 422 && detection.kind === 'trigger' && cause)
      return this.open({ ...detection, cause: undefined });
    log.warn('an Incident could not be created', {
      incident: name,
      entity: namespace,
      error: reply.message,
    });
    // Healing waits for its Incident, and a leak may not have a minute.
    if (detection.kind !== 'trigger') this.#retryAtMs.set(namespace, clock.monoMs() + RETRY_MS);
    return false;
  }

  /** Records the state of an Incident, which may resolve or escalate it. A failed write is repeated by the next report. */
  async report(incident: Incident | Violation, report: IncidentReport): Promise<void> {
    await this.stored(incident, report);
  }

  /** Reports, and returns the Incident for a further write, which cannot wait for the watch; `null`: the write failed. */
  stored<T extends Incident | Violation>(incident: T, report: IncidentReport): Promise<T | null> {
    return this.#write(incident, nextStatus(incident, report, this.#ports.clock.wallMs()));
  }

  /** Changes details of an Incident, and leaves its state as it is. */
  async amend(
    incident: Incident | Violation,
    details: Pick<IncidentStatus, 'diagnosis' | 'quorum'>,
  ): Promise<void> {
    if (incident.status !== undefined)
      await this.#write(incident, { ...incident.status, ...details });
  }

  /** A CRD that was not upgraded drops new fields, which is no reason to send the same status again. */
  async #send(incident: Incident | Violation, status: IncidentStatus): Promise<ApiReply | null> {
    const { namespace, uid, resourceVersion } = incident.metadata;
    const last = this.#pruned.get(uid);
    // Problems that are not stored get new times in each pass.
    const sent = incident.status?.problems ? status : { ...status, problems: [] };
    if (last && last.version === resourceVersion && isSameStatus(last.status, sent)) return null;
    // Added last, so that a CRD which drops it causes no further writes.
    const impactLevels = impactLevelsOf({ ...incident, status }, this.#ports.clock.wallMs());
    const written = { ...status, impactLevels };
    const reply = await writeStatus(this.#ports.cluster, INCIDENTS.resource, incident, written);
    const stored = reply.kind === 'ok' ? reply.body : undefined;
    const version = at(stored, 'metadata', 'resourceVersion');
    if (version !== undefined && !isSameStatus(at(stored, 'status'), written))
      this.#pruned.set(namespace, uid, { version, status: sent });
    return reply;
  }

  #isBackingOff(namespace: string): boolean {
    for (const [each, atMs] of this.#retryAtMs) {
      if (this.#ports.clock.monoMs() < atMs) break;
      this.#retryAtMs.delete(each);
    }
    return this.#retryAtMs.has(namespace);
  }

  async #write<T extends Incident | Violation>(
    incident: T,
    next: IncidentStatus,
  ): Promise<T | null> {
    const { cluster, clock, state } = this.#ports;
    // A CRD that was not upgraded drops the text and the problems, so their absence is no reason to write.
    const comparable = ({ problems, ...status }: IncidentStatus) =>
      incident.status?.problems && problems ? { ...status, problems } : status;
    if (incident.status?.summary === undefined && isSameStatus(incident.status, comparable(next)))
      return incident;
    const isCountOnly = isSameStatus(incident.status, withoutCounts(comparable(next)));
    if (isCountOnly && clock.monoMs() < (countsRetryAtMs.get(cluster) ?? -Infinity))
      return incident;
    const facts = factsOf(
      { ...incident, status: next },
      state.actions(incident.metadata.namespace),
    );
    const status = withText(facts, clock.wallMs());
    if (isSameStatus(incident.status, comparable(status))) return incident;
    const reply = await this.#send(incident, status);
    if (reply?.kind !== 'ok') return reply === null ? incident : null;
    if (status.occurrences && at(reply.body, 'status', 'occurrences') === undefined)
      countsRetryAtMs.set(cluster, clock.monoMs() + RETRY_MS);
    this.#announce(incident, status);
    const resourceVersion = textAt(reply.body, 'metadata', 'resourceVersion');
    const metadata = { ...incident.metadata, resourceVersion };
    return { ...incident, metadata, status: at(reply.body, 'status') ?? status };
  }

  #announce(incident: Incident | Violation, status: IncidentStatus): void {
    const { events, log, observer } = this.#ports;
    if (incident.status?.state !== status.state) observer?.incident?.(status.state);
    const event = eventFor(incident, status);
    if (event === null) return;
    log.info('an Incident has changed its state', {
      incident: incident.metadata.name,
      reason: `${status.state} ${status.reason ?? ''}`.trim(),
      detail: status.message ?? '',
    });
    events.emit(event);
  }
}

/** A merge patch removes only what it sets to null. */
const EMPTY_ENTRY = {
  news: null,
  asked: null,
  decided: null,
  thread: null,
  replacedThread: null,
  severity: null,
  alertSeverity: null,
  pagedAt: null,
  recovery: null,
  isBack: null,
  kills: null,
  needsCodeFixSince: null,
  suspendedSince: null,
  failure: null,
  firing: null,
  resolved: null,
};

/** Stores some fields without touching the rest of the status, which another controller writes. */
const mergeStatus = (
  cluster: ClusterPort,
  { name, namespace, uid }: Incident['metadata'],
  status: object,
  precondition: { readonly resourceVersion?: string } = {},
): Promise<ApiReply> =>
  cluster.send({
    ...INCIDENTS,
    verb: 'patch',
    patchType: 'merge',
    subresource: 'status',
    namespace,
    name,
    body: { metadata: { uid, ...precondition }, status },
  });

/** Stores what one receiver was sent. */
export const recordNotification = (
  cluster: ClusterPort,
  metadata: Incident['metadata'],
  receiver: string,
  sent: Told,
): Promise<ApiReply> =>
  mergeStatus(cluster, metadata, { notices: { [receiver]: { ...EMPTY_ENTRY, ...sent } } });

/** Stores the outcome, unless the Incident has changed: it may have been reopened. */
export const recordOutcome = (
  cluster: ClusterPort,
  metadata: Incident['metadata'],
  outcome: Outcome,
): Promise<ApiReply> =>
  mergeStatus(cluster, metadata, outcome, { resourceVersion: metadata.resourceVersion });

/** Stores the plot. */
export const recordPlot = (
  cluster: ClusterPort,
  metadata: Incident['metadata'],
  plot: IncidentPlot,
): Promise<ApiReply> => mergeStatus(cluster, metadata, { plot });

/** Replaces the baseline of a suspension. */
export const recordGitBaseline = (
  cluster: ClusterPort,
  metadata: Incident['metadata'],
  baseline: GitBaseline,
): Promise<ApiReply> => {
  const empty = {
    deployHash: null,
    digest: null,
    revision: null,
    path: null,
    manifestsDigest: null,
    refusal: null,
  };
  return mergeStatus(cluster, metadata, { gitBaseline: { ...empty, ...baseline } });
};

/** Replaces or removes the source. Returns false unless it was stored: a CRD that was not upgraded drops the field. */
export const recordSource = async (
  cluster: ClusterPort,
  { name, namespace, uid }: Incident['metadata'],
  source: IncidentSource | undefined,
): Promise<boolean> => {
  const reply = await cluster.send({
    ...INCIDENTS,
    namespace,
    name,
    verb: 'patch',
    patchType: 'json',
    subresource: 'status',
    body: [
      { op: 'test', path: '/metadata/uid', value: uid },
      { op: source ? 'add' : 'remove', path: '/status/source', value: source },
    ],
  });
  return reply.kind === 'ok' && (!source || at(reply.body, 'status', 'source') !== undefined);
};
