// SPDX-License-Identifier: Apache-2.0
/**
 * The only code that creates an Incident or changes its status. Controllers say what they found; the writer adds the
 * times and the text, skips writes that change nothing, and emits the Event, the log line and the metric.
 */

import type { Incident, IncidentStatus, Told, Violation } from '../../api/incident.ts';
import type { ModelCall } from '../../api/incident-model-calls.ts';
import type { IncidentPlot } from '../../api/incident-plot.ts';
import type { IncidentSource } from '../../api/incident-source.ts';
import { GROUP, VERSION } from '../../api/scalars.ts';
import type { GitBaseline } from '../../api/suspension.ts';
import type { ApiReply, ClusterPort } from '../../base/domain/cluster/cluster.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { isSameStatus, writeStatus } from '../../kubernetes/client/write-status.ts';
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import { eventFor } from './events.ts';
import { impactLevelsOf } from './impact-level.ts';
import { modelNotesOf } from './model-notes.ts';
import { type Detection, newIncident } from './new-incident.ts';
import type { IncidentPorts } from './ports.ts';
import { type IncidentReport, nextStatus } from './status.ts';
import { factsOf } from './text/facts.ts';
import { withText } from './text/stored.ts';

const INCIDENTS = { group: GROUP, version: VERSION, resource: 'incidents' } as const;

/** Backoff for a namespace that refused an Incident, for example because of a quota. */
const RETRY_MS = 60_000;

/** Opens, updates and closes Incidents for one controller. */
export class IncidentWriter {
  readonly #ports: IncidentPorts;
  /** By namespace, oldest first. */
  readonly #retryAtMs = new Map<string, MonoMs>();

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
    const { namespace } = incident.metadata;
    const { proposals: _, ...own } = next;
    const proposals = modelNotesOf({ ...incident, status: next }, state.proposals(namespace));
    const facts = factsOf(
      { ...incident, status: { ...own, ...(proposals.length > 0 && { proposals }) } },
      state.actions(namespace),
    );
    const status = withText(facts, clock.wallMs());
    if (isSameStatus(incident.status, status)) return incident;
    // Added after the comparison: the levels alone are no reason to write.
    const impactLevels = impactLevelsOf({ ...incident, status }, clock.wallMs());
    const reply = await writeStatus(cluster, INCIDENTS.resource, incident, {
      ...status,
      impactLevels,
    });
    if (reply.kind !== 'ok') return null;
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
): Promise<ApiReply> =>
  cluster.send({
    ...INCIDENTS,
    verb: 'patch',
    patchType: 'merge',
    subresource: 'status',
    namespace,
    name,
    body: { metadata: { uid }, status },
  });

/** Stores what one receiver was sent. */
export const recordNotification = (
  cluster: ClusterPort,
  metadata: Incident['metadata'],
  receiver: string,
  sent: Told,
): Promise<ApiReply> =>
  mergeStatus(cluster, metadata, { notices: { [receiver]: { ...EMPTY_ENTRY, ...sent } } });

/** Stores the plot. */
export const recordPlot = (
  cluster: ClusterPort,
  metadata: Incident['metadata'],
  plot: IncidentPlot,
): Promise<ApiReply> => mergeStatus(cluster, metadata, { plot });

/**
 * Replaces the calls to the model; with a `resourceVersion`, only in that version of the Incident. Returns whether they
 * are stored: an outdated CRD drops them silently.
 */
export const recordModelCalls = async (
  cluster: ClusterPort,
  metadata: Pick<Incident['metadata'], 'name' | 'namespace' | 'uid'> & { resourceVersion?: string },
  modelCalls: readonly ModelCall[],
): Promise<boolean> => {
  const { name, namespace, uid, resourceVersion } = metadata;
  const reply = await cluster.send({
    ...INCIDENTS,
    namespace,
    name,
    verb: 'patch',
    patchType: 'merge',
    subresource: 'status',
    body: { metadata: { uid, resourceVersion }, status: { modelCalls } },
  });
  return reply.kind === 'ok' && at(reply.body, 'status', 'modelCalls') !== undefined;
};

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

/** Replaces or removes the source. Returns whether that was stored. */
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
  return reply.kind === 'ok';
};
