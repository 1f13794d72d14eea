// SPDX-License-Identifier: Apache-2.0
/** Parses the objects of the screens, each version of an object once. */
import type { HealingAction } from '../../api/healing-action.ts';
import type { Incident, Violation } from '../../api/incident.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { factsOf } from '../../control/incidents/text/facts.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { parseIncident, parseViolation } from '../../kubernetes/objects/parse-incident.ts';
import {
  parseHealingAction,
  parseHealingApproval,
  parseQuorumGroup,
  parseReplicaHold,
  parseTrackRecord,
} from '../../kubernetes/objects/parse-kinds.ts';

/** An Incident of any kind. */
export type AnyIncident = Incident | Violation;

/** An object that cannot be parsed, as one written by a newer version, gives none. */
const parser = <T>(parse: (raw: unknown) => T | null): ((raw: KubeObject) => readonly T[]) =>
  oncePer((raw: KubeObject) => {
    const parsed = parse(raw);
    return parsed === null ? [] : [parsed];
  });

/** The parser of each kind, for `flatMap`. */
export const PARSERS = {
  incidents: parser<AnyIncident>((raw) => parseIncident(raw) ?? parseViolation(raw)),
  actions: parser(parseHealingAction),
  approvals: parser(parseHealingApproval),
  holds: parser(parseReplicaHold),
  groups: parser(parseQuorumGroup),
  trackRecords: parser(parseTrackRecord),
} as const;

/** Returns whether an Incident is not resolved; an escalated one still needs attention. */
export const isUnresolved = ({ status }: AnyIncident): boolean => status?.state !== 'Resolved';

/** Returns whether a workload is the first suspect of an Incident, or affected by it. */
export const diagnosisNames = ({ status }: AnyIncident, uid: string | undefined): boolean =>
  uid !== undefined &&
  [status?.diagnosis?.cause, ...(status?.diagnosis?.chain ?? [])].some(
    (each) => each?.workloadUid === uid,
  );

/** Returns a function that finds the HealingActions of an Incident, oldest first. */
export const actionsByIncident = (
  actions: readonly HealingAction[],
): ((incident: AnyIncident) => readonly HealingAction[]) => {
  const keyOf = ({ metadata }: HealingAction, name = metadata.name) =>
    `${metadata.namespace}/${name}`;
  const groups = Map.groupBy(actions, (each) => keyOf(each, each.spec.incidentRef.name));
  const byName = new Map(actions.map((each) => [keyOf(each), each]));
  return (incident) => {
    const { namespace, name } = incident.metadata;
    const named = incident.status?.actions?.flatMap(
      (each) => byName.get(`${namespace}/${each}`) ?? [],
    );
    const all = new Set([...(groups.get(`${namespace}/${name}`) ?? []), ...(named ?? [])]);
    return factsOf(incident, [...all]).actions;
  };
};
