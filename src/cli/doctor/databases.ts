// SPDX-License-Identifier: Apache-2.0
/**
 * Checks the databases that have a primary and replicas (Patroni, Sentinel), and the stores that the operator has
 * discovered by itself. Only the operator has their credentials, so this reads what it has recorded in QuorumGroups.
 */
import { SYSTEM_KINDS } from '../../api/quorum.ts';
import { HEARTBEAT_MS, type QuorumGroup, type QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { Check, CheckContext, Finding } from './check.ts';
import { installationOf, operatorFlag } from './installation.ts';
import { isAllowed } from './permissions.ts';
import { type QuorumSet, quorumGroups, quorumSets } from './quorum-targets.ts';

type Place = Readonly<Record<'namespace' | 'name', string>>;

const READ_LEASE = { apiGroups: [''], resources: ['configmaps'], verbs: ['get'], why: '' } as const;

/** Returns whether the operator is still probing the group. */
const isCurrent = (
  { observedAt = '' }: QuorumGroupStatus,
  { now = Date.now() }: CheckContext,
): boolean => now - Date.parse(observedAt) < 2 * HEARTBEAT_MS;

/** A hint if the operator may not read Patroni's lease. That is not a problem, because the members report the lease too. */
const leaseHint = async (
  context: CheckContext,
  { kind, ref: { namespace } }: QuorumSet,
): Promise<string> => {
  if (kind !== 'lease') return '';
  const permission = { grant: READ_LEASE, verb: 'get', namespace };
  // If the access review itself is refused, the check of permissions reports that.
  const mayRead = await isAllowed(context, await installationOf(context), permission).catch(
    () => true,
  );
  return mayRead
    ? ''
    : '. If its lease is in a ConfigMap, set the chart value `rbac.configMaps`, so that the operator also sees a switchover that has not begun yet';
};

/** Says why the operator cannot observe the group; `undefined` if it can. */
const whyUnobserved = ({ summary, members, conditions = [] }: QuorumGroupStatus) => {
  if (!conditions.some((each) => each.type === 'Ready' && each.status === 'Unknown'))
    return undefined;
  const notes = members.flatMap(({ note }) => (note && !summary.includes(note) ? note : []));
  return [summary, ...new Set(notes)].join('; ');
};

/** Reports whether the operator can observe a database that a policy names. */
const accessFinding = async (
  context: CheckContext,
  set: QuorumSet,
  status: QuorumGroupStatus | undefined,
): Promise<Finding> => {
  const { namespace, name } = set.ref;
  const subject = `the database in StatefulSet ${namespace}/${name}`;
  if (status === undefined || !isCurrent(status, context))
    return {
      state: 'problem',
      says: `the operator is not probing ${subject}: see the conditions of its policy, and whether the operator watches that namespace`,
      mend: [`${context.program} status -n ${namespace}`],
    };
  const { verdict, summary } = status;
  if (status.forming && verdict === 'Unknown')
    return { state: 'unknown', says: `${subject} cannot be checked yet: ${summary}` };
  const why = whyUnobserved(status);
  if (why !== undefined)
    return {
      state: 'problem',
      says: `the operator cannot observe ${subject}, and takes no action on it (${verdict}): ${why}. Check its credentials in \`--quorum-access\`, the ports in \`quorum\`, and NetworkPolicies`,
      mend: [`${context.program} quorum ${name} -n ${namespace}`],
    };
  return {
    state: 'fine',
    says: `the operator observes ${subject}, which is ${verdict}${await leaseHint(context, set)}`,
  };
};

/** No policy names a discovered store, so it is the user's choice to give access to it. */
const discoveredFinding = (
  context: CheckContext,
  { namespace, name }: Place,
  status: QuorumGroupStatus,
): Finding => {
  const subject = `the store in StatefulSet ${namespace}/${name}`;
  if (!isCurrent(status, context))
    return { state: 'unknown', says: `${subject} was last probed at ${status.observedAt}` };
  if (status.forming && status.verdict === 'Unknown')
    return { state: 'unknown', says: `${subject} cannot be checked yet: ${status.summary}` };
  const why = whyUnobserved(status);
  if (why === undefined)
    return {
      state: 'fine',
      says: `${subject} is watched and only reported; it is ${status.verdict}`,
    };
  return {
    state: 'note',
    says: `${subject} is recognized, but its state is not known: ${why}. Keys for it in the Secret of \`quorum.existingSecret\` begin with \`${namespace}_${name}_\`. This command lists what it needs, with any NetworkPolicy`,
    mend: [`${context.program} manifests quorum ${name} -n ${namespace}${operatorFlag(context)}`],
  };
};

const riskFindings = (ref: Place, status: QuorumGroupStatus | undefined): readonly Finding[] =>
  (status?.dataRisks ?? []).map(({ setting, message }) => ({
    state: 'warning',
    says: `StatefulSet ${ref.namespace}/${ref.name} can lose data or availability because of \`${setting}\`: ${message}`,
  }));

/**
 * A fence makes a member refuse writes. It is one of the member's own settings, so it outlasts its policy and the
 * operator.
 */
const fenceFindings = (
  context: CheckContext,
  { metadata, status }: QuorumGroup,
): readonly Finding[] => {
  const { namespace, name } = metadata;
  const isNeeded = status?.verdict === 'TwoPrimaries' && isCurrent(status, context);
  return (status?.memberChanges ?? [])
    .filter(
      ({ action, outcome, endedAt }) =>
        action === 'Fence' && endedAt === undefined && ['Pending', 'Done'].includes(outcome),
    )
    .map(({ member, time }) => {
      const fenced = `pod ${namespace}/${member} was fenced at ${time}`;
      const commands = [`${context.program} quorum ${name} -n ${namespace}`];
      return isNeeded
        ? {
            state: 'warning',
            says: `${fenced}, and refuses writes until it is a replica again`,
            mend: commands,
          }
        : {
            state: 'problem',
            says: `${fenced}, and the fence was not removed: as the primary it would refuse all writes. Once it is a replica or the only primary, read \`CONFIG GET min-replicas-to-write\` on it. If that is 1000000 or more, set it to its last six digits and run \`CONFIG REWRITE\`; see "Remove a fence by hand" in docs/howto/watch-sentinel.md`,
            mend: commands,
          };
    });
};

/**
 * Reports access to Patroni, Sentinel and discovered stores, their settings that can lose data, and fences that are
 * left.
 */
export const databases: Check = async (context) => {
  const [{ sets, missing }, listed] = await Promise.all([
    quorumSets(context, ({ spec }) =>
      spec.targets.some(({ quorum }) => quorum && SYSTEM_KINDS[quorum.system] !== 'consensus'),
    ),
    quorumGroups(context),
  ]);
  const { groups } = listed;
  const findings = groups.flatMap((group) => fenceFindings(context, group));
  for (const { metadata, status } of groups)
    if (status?.discovered)
      findings.push(
        discoveredFinding(context, metadata, status),
        ...riskFindings(metadata, status),
      );
  const replicated = sets.filter(({ kind }) => kind !== 'consensus');
  // Without the list of QuorumGroups, every database would seem not to be probed.
  const checkable = listed.missing === '' ? replicated : [];
  for (const set of checkable) {
    const status = groups.find(
      ({ metadata, spec }) =>
        metadata.namespace === set.ref.namespace && spec.workload.uid === set.ref.uid,
    )?.status;
    findings.push(await accessFinding(context, set, status), ...riskFindings(set.ref, status));
  }
  const why = missing ?? (replicated.length > 0 ? listed.missing : '');
  return why === ''
    ? findings
    : [...findings, { state: 'unknown', says: `cannot check Patroni and Sentinel: ${why}` }];
};
