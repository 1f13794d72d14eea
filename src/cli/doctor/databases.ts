// SPDX-License-Identifier: Apache-2.0
/** Checks each primary with replicas, and each discovered store. Only the operator has the credentials, so this reads what it has recorded. */
import { SYSTEM_KINDS } from '../../api/quorum.ts';
import { HEARTBEAT_MS, type QuorumGroup, type QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { Check, Finding, Patient } from './check.ts';
import { installationOf, operatorFlag } from './installation.ts';
import { isAllowed } from './permissions.ts';
import { type QuorumSet, quorumGroups, quorumSets } from './quorum-targets.ts';

type Place = Readonly<Record<'namespace' | 'name', string>>;

const READ_LEASE = { apiGroups: [''], resources: ['configmaps'], verbs: ['get'], why: '' } as const;

const isCurrent = (
  { observedAt = '' }: QuorumGroupStatus,
  { now = Date.now() }: Patient,
): boolean => now - Date.parse(observedAt) < 2 * HEARTBEAT_MS;

/** The members also report the lease, so this is no problem. */
const leaseHint = async (
  patient: Patient,
  { kind, ref: { namespace } }: QuorumSet,
): Promise<string> => {
  if (kind !== 'lease') return '';
  const right = { grant: READ_LEASE, verb: 'get', namespace };
  // The check of the permissions reports a review that is refused.
  const mayRead = await isAllowed(patient, await installationOf(patient), right).catch(() => true);
  return mayRead
    ? ''
    : '. If its lease is in a ConfigMap, set the chart value `rbac.configMaps`, so that the operator also sees a switchover that has not begun yet';
};

/** Says why the operator cannot see the group; `undefined`: it can. */
const obstacleOf = ({ summary, members, conditions = [] }: QuorumGroupStatus) => {
  if (!conditions.some((each) => each.type === 'Ready' && each.status === 'Unknown'))
    return undefined;
  const notes = members.flatMap(({ note }) => (note && !summary.includes(note) ? note : []));
  return [summary, ...new Set(notes)].join('; ');
};

const access = async (
  patient: Patient,
  set: QuorumSet,
  status: QuorumGroupStatus | undefined,
): Promise<Finding> => {
  const { namespace, name } = set.ref;
  const what = `the database in StatefulSet ${namespace}/${name}`;
  if (status === undefined || !isCurrent(status, patient))
    return {
      state: 'problem',
      says: `the operator is not probing ${what}: see the conditions of its policy, and whether the operator watches that namespace`,
      mend: [`${patient.program} status -n ${namespace}`],
    };
  const { verdict, summary } = status;
  if (status.forming && verdict === 'Unknown')
    return { state: 'unknown', says: `${what} cannot be checked yet: ${summary}` };
  const obstacle = obstacleOf(status);
  if (obstacle !== undefined)
    return {
      state: 'problem',
      says: `the operator cannot observe ${what}, and takes no action on it (${verdict}): ${obstacle}. Check its credentials in \`--quorum-access\`, the ports in \`quorum\`, and NetworkPolicies`,
      mend: [`${patient.program} quorum ${name} -n ${namespace}`],
    };
  return {
    state: 'fine',
    says: `the operator observes ${what}, which is ${verdict}${await leaseHint(patient, set)}`,
  };
};

/** Nobody has asked for this store by name, so what is missing is a warning, and leaves the exit code alone. */
const discovered = (
  patient: Patient,
  { namespace, name }: Place,
  status: QuorumGroupStatus,
): Finding => {
  const what = `the store in StatefulSet ${namespace}/${name}`;
  if (!isCurrent(status, patient))
    return { state: 'unknown', says: `${what} was last probed at ${status.observedAt}` };
  if (status.forming && status.verdict === 'Unknown')
    return { state: 'unknown', says: `${what} cannot be checked yet: ${status.summary}` };
  const obstacle = obstacleOf(status);
  if (obstacle === undefined)
    return { state: 'fine', says: `${what} is watched and only reported; it is ${status.verdict}` };
  return {
    state: 'warning',
    says: `${what} is recognized, but its state is not known: ${obstacle}. Keys for it in the Secret of \`quorum.existingSecret\` begin with \`${namespace}_${name}_\`. This command lists what it needs, with any NetworkPolicy`,
    mend: [`${patient.program} manifests quorum ${name} -n ${namespace}${operatorFlag(patient)}`],
  };
};

const risks = (ref: Place, status: QuorumGroupStatus | undefined): readonly Finding[] =>
  (status?.dataRisks ?? []).map(({ setting, message }) => ({
    state: 'warning',
    says: `StatefulSet ${ref.namespace}/${ref.name} can lose data or availability because of \`${setting}\`: ${message}`,
  }));

/** A fence is in the member's own settings, so it outlasts its policy and the operator. */
const fences = (patient: Patient, { metadata, status }: QuorumGroup): readonly Finding[] => {
  const { namespace, name } = metadata;
  const isNeeded = status?.verdict === 'TwoPrimaries' && isCurrent(status, patient);
  return (status?.memberChanges ?? [])
    .filter(
      ({ action, outcome, endedAt }) =>
        action === 'Fence' && endedAt === undefined && ['Pending', 'Done'].includes(outcome),
    )
    .map(({ member, time }) => {
      const fenced = `pod ${namespace}/${member} was fenced at ${time}`;
      const mend = [`${patient.program} quorum ${name} -n ${namespace}`];
      return isNeeded
        ? {
            state: 'warning',
            says: `${fenced}, and refuses writes until it is a replica again`,
            mend,
          }
        : {
            state: 'problem',
            says: `${fenced}, and the fence was not removed: as the primary it would refuse all writes. Once it is a replica or the only primary, read \`CONFIG GET min-replicas-to-write\` on it. If that is 1000000 or more, set it to its last six digits and run \`CONFIG REWRITE\`; see "Remove a fence by hand" in docs/howto/watch-sentinel.md`,
            mend,
          };
    });
};

/** Reports access to Patroni, Sentinel and discovered stores, their settings that can lose data, and fences that are left. */
export const databases: Check = async (patient) => {
  const [{ sets, missing }, listed] = await Promise.all([
    quorumSets(patient, ({ spec }) =>
      spec.targets.some(({ quorum }) => quorum && SYSTEM_KINDS[quorum.system] !== 'consensus'),
    ),
    quorumGroups(patient),
  ]);
  const { groups } = listed;
  const found = groups.flatMap((group) => fences(patient, group));
  for (const { metadata, status } of groups)
    if (status?.discovered)
      found.push(discovered(patient, metadata, status), ...risks(metadata, status));
  const own = sets.filter(({ kind }) => kind !== 'consensus');
  for (const set of listed.missing === '' ? own : []) {
    const status = groups.find(
      ({ metadata, spec }) =>
        metadata.namespace === set.ref.namespace && spec.workload.uid === set.ref.uid,
    )?.status;
    found.push(await access(patient, set, status), ...risks(set.ref, status));
  }
  const why = missing ?? (own.length > 0 ? listed.missing : '');
  return why === ''
    ? found
    : [...found, { state: 'unknown', says: `cannot check Patroni and Sentinel: ${why}` }];
};
