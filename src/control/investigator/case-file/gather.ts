// SPDX-License-Identifier: Apache-2.0
/** Reads all that a case file is made of. A read that fails becomes a gap, which the file names. */

import type { Incident, Violation } from '../../../api/incident.ts';
import { NO_LOG_QUOTES } from '../../../base/domain/cluster/marks.ts';
import { WATCHED_KINDS } from '../../../base/domain/cluster/workload-kinds.ts';
import type { LogRequest } from '../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { counted } from '../../../base/domain/text/format.ts';
import { apiVersionOf, BUILT_IN, type KubeObject } from '../../../kubernetes/client/resource.ts';
import { yieldTurn } from '../../../kubernetes/client/watch/list.ts';
import { parseIncident, parseViolation } from '../../../kubernetes/objects/parse-incident.ts';
import { at, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import type { CaseReader, CaseSubject } from './case-file.ts';
import { type CaseFacts, type CaseObjects, type ReadLog, workloadKey } from './facts.ts';
import { digestOf, linesOf } from './log-digest.ts';
import { isMarked, logsToRead, membersOf } from './members.ts';

const type = (group: string, version: string, resource: string, kind: string) =>
  ({ group, version, resource, kind, namespaced: true }) as const;

/** All that is ever listed. Each type is namespaced, and none is a Secret. */
export const CASE_TYPES = [
  ...WATCHED_KINDS,
  BUILT_IN.pods,
  BUILT_IN.replicaSets,
  BUILT_IN.services,
  BUILT_IN.configMaps,
  BUILT_IN.networkPolicies,
  type('', 'v1', 'events', 'Event'),
  type('', 'v1', 'persistentvolumeclaims', 'PersistentVolumeClaim'),
  type('', 'v1', 'resourcequotas', 'ResourceQuota'),
  type('apps', 'v1', 'controllerrevisions', 'ControllerRevision'),
  type('autoscaling', 'v2', 'horizontalpodautoscalers', 'HorizontalPodAutoscaler'),
  type('discovery.k8s.io', 'v1', 'endpointslices', 'EndpointSlice'),
  type('networking.k8s.io', 'v1', 'ingresses', 'Ingress'),
  type('gateway.networking.k8s.io', 'v1', 'httproutes', 'HTTPRoute'),
  type('traefik.io', 'v1alpha1', 'ingressroutes', 'IngressRoute'),
  type('metrics.k8s.io', 'v1beta1', 'pods', 'PodMetrics'),
  type('homeostat.dev', 'v1alpha1', 'incidents', 'Incident'),
  type('homeostat.dev', 'v1alpha1', 'healingactions', 'HealingAction'),
  type('homeostat.dev', 'v1alpha1', 'healingpolicies', 'HealingPolicy'),
] as const;

/** Without an Incident, this much of the past counts as recent. */
const RECENT_MS = 300_000;
/** How much of a log before the fault shows what is usual. */
const USUAL_MS = 120_000;
/** A log with fewer lines is taken to be whole. */
const BUSY_LINES = 200;
const PARALLEL_LOGS = 6;

type Gaps = CaseFacts['gaps'][number][];

/** The server's own message is left out, since it names the user. */
const whyOf = (error: unknown): string =>
  at(error, 'code') === 403 ? 'no permission' : textAt(error, 'reason') || 'not available';

const readObjects = async (reader: CaseReader, namespace: string) => {
  const results = await Promise.allSettled(CASE_TYPES.map((each) => reader.list(each, namespace)));
  const objects = new Map<string, readonly KubeObject[]>();
  const errors = new Map<string, unknown>();
  for (const [index, each] of CASE_TYPES.entries()) {
    const [result, { kind }] = [results[index], each];
    // The items of a list do not say their type.
    const typed = (raw: KubeObject) =>
      raw.metadata.namespace === namespace ? { ...raw, apiVersion: apiVersionOf(each), kind } : [];
    if (result?.status === 'fulfilled') objects.set(kind, result.value.flatMap(typed));
    else errors.set(kind, result?.reason);
  }
  return { objects, errors };
};

/** Says why nothing may be quoted, if that is so. */
const whyWithheld = async (reader: CaseReader, subject: CaseSubject) => {
  if (subject.quotes === false) return 'they were not requested';
  return await reader.namespace(subject.namespace).then(
    (raw) => (isMarked(raw) ? `the namespace has ${NO_LOG_QUOTES}` : undefined),
    (error) => `the Namespace could not be read (${whyOf(error)}), and may have ${NO_LOG_QUOTES}`,
  );
};

const incidentOf = (subject: CaseSubject, incidents: CaseObjects['incidents']) =>
  incidents
    .toSorted((a, b) => b.metadata.creationTimestamp.localeCompare(a.metadata.creationTimestamp))
    .find(({ metadata, spec, status }) =>
      'incident' in subject
        ? metadata.name === subject.incident
        : status?.state !== 'Resolved' &&
          workloadKey(spec.subject.workload) === workloadKey(subject.workload),
    );

const onsetOf = (incident: Incident | Violation): UnixMs => {
  const { spec, status } = incident;
  const since = status?.investigation?.since ?? status?.diagnosis?.since ?? textAt(spec, 'since');
  return Date.parse(since) || occurredAtMs(incident);
};

/** The end of a busy log does not reach back to the onset, whose lines say the most. Those are then read too. */
const readLines = async (reader: CaseReader, from: LogRequest, sinceMs: UnixMs) => {
  const end = linesOf(await reader.log(from));
  const startMs = end[0]?.atMs ?? 0;
  if (startMs <= sinceMs || from.previous || end.length < BUSY_LINES) return end;
  const onset = await reader.log({ ...from, sinceMs: sinceMs - USUAL_MS }).then(linesOf, () => []);
  return [...onset.filter(({ atMs }) => atMs < startMs), ...end];
};

const readLogs = async (reader: CaseReader, facts: Omit<CaseFacts, 'logs'>, gaps: Gaps) => {
  const { namespace, sinceMs, nowMs } = facts;
  const { wanted, leftOut } = logsToRead(facts.members, facts);
  if (leftOut > 0) gaps.push({ what: counted(leftOut, 'further log'), why: 'too many' });
  const logs: ReadLog[] = [];
  for (let start = 0; start < wanted.length; start += PARALLEL_LOGS) {
    const batch = wanted.slice(start, start + PARALLEL_LOGS).map((each) => {
      const { pod, container, previous } = each;
      return readLines(reader, { namespace, pod, container, previous }, sinceMs).then(
        (lines) => ({ each, lines }),
        (error) => ({
          what: `${previous ? 'previous ' : ''}log of ${pod}/${container}`,
          why: whyOf(error),
        }),
      );
    });
    for (const read of await Promise.all(batch)) {
      if ('why' in read) {
        gaps.push(read);
        continue;
      }
      const {
        hasEnded,
        member: { isWithheld },
      } = read.each;
      logs.push({
        ...read.each,
        digest: digestOf(read.lines, { hasEnded, isWithheld, sinceMs, nowMs }),
      });
      // The operator does this on its main thread, where the Lease and the passes must not wait for many logs.
      await yieldTurn();
    }
  }
  return logs;
};

/**
 * Returns `undefined` if there is no such Incident or workload.
 * @throws what the reader has thrown, if the subject itself cannot be read
 */
export const gatherCase = async (
  reader: CaseReader,
  subject: CaseSubject,
  nowMs: UnixMs,
): Promise<CaseFacts | undefined> => {
  const { namespace } = subject;
  const [{ objects, errors }, withheld] = await Promise.all([
    readObjects(reader, namespace),
    whyWithheld(reader, subject),
  ]);
  const kind = 'incident' in subject ? 'Incident' : subject.workload.kind;
  if (errors.has(kind)) throw errors.get(kind);
  const incidents = (objects.get('Incident') ?? []).flatMap(
    (raw) => parseIncident(raw) ?? parseViolation(raw) ?? [],
  );
  const incident = incidentOf(subject, incidents);
  const about = 'workload' in subject ? subject.workload : incident?.spec.subject.workload;
  if (about === undefined) return undefined;
  const read: CaseObjects = {
    namespace,
    nowMs,
    sinceMs: incident ? onsetOf(incident) : nowMs - RECENT_MS,
    workload: { kind: about.kind, name: about.name },
    incident,
    incidents,
    objects,
    mayQuote: withheld === undefined,
  };
  const members = membersOf(read);
  if (!incident && members[0]?.raw === undefined && members[0]?.pods.length === 0) return undefined;

  const gaps: Gaps = [...errors].map(([what, error]) => ({ what, why: whyOf(error) }));
  if (withheld !== undefined) gaps.push({ what: 'quotes and values', why: withheld });
  if (subject.quotes === false) gaps.push({ what: 'logs', why: 'they were not requested' });
  const facts = { ...read, members, gaps };
  return { ...facts, logs: subject.quotes === false ? [] : await readLogs(reader, facts, gaps) };
};
