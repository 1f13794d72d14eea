// SPDX-License-Identifier: Apache-2.0
/** `/decisions`: what was seen of each container, and what was decided about it, as JSON. */
import type { ContainerDecision, DecisionFilter } from '../../api/container-decision.ts';
import { json, limitOf, type Page, text } from './page.ts';

/** Answers what was decided; `isLeading` false: refusals are not known here. */
export type DecisionQuery = (filter: DecisionFilter) => {
  readonly isLeading: boolean;
  readonly rows: readonly ContainerDecision[];
};

const rowOf = ({ evidence, incident, refusal, action }: ContainerDecision) => {
  const { trigger, subject, measures } = evidence;
  return {
    namespace: subject.pod.namespace,
    workload:
      subject.workload === null ? null : `${subject.workload.kind}/${subject.workload.name}`,
    pod: subject.pod.name,
    container: subject.container,
    policy: trigger.policyName,
    trigger: trigger.trigger,
    evidence: {
      detector: evidence.detector,
      classification: evidence.classification,
      firing: evidence.firing,
      summary: evidence.summary,
      observedAt: new Date(evidence.newestSampleMs).toISOString(),
      // As text, as in the objects: JSON has no Infinity.
      measures: Object.fromEntries(
        Object.entries(measures).map(([name, value]) => [name, String(value)]),
      ),
    },
    incident:
      incident === null
        ? null
        : {
            name: incident.metadata.name,
            state: incident.status?.state ?? 'Open',
            reason: incident.status?.reason ?? null,
            message: incident.status?.message ?? null,
          },
    refusal,
    action:
      action === null
        ? null
        : { name: action.metadata.name, phase: action.status?.phase ?? 'Planned' },
  };
};

/** Answers a request for `/decisions`. */
export const serveDecisions = (query: DecisionQuery, { searchParams }: URL): Page => {
  const limit = limitOf(searchParams);
  if (typeof limit === 'string') return text(400, limit);
  const { isLeading, rows } = query({
    namespace: searchParams.get('namespace') ?? undefined,
    workload: searchParams.get('workload') ?? undefined,
  });
  return json(200, {
    leader: isLeading,
    ...(isLeading ? {} : { note: 'this replica is not the leader: query the leader for refusals' }),
    decisions: rows.slice(0, limit).map(rowOf),
    omitted: Math.max(0, rows.length - limit),
  });
};
