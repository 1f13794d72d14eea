// SPDX-License-Identifier: Apache-2.0
/** Puts a suspect change into a diagnosis, as its cause or as the first thing to check. Releases have their own verdict. Pure. */
import type { IncidentChange } from '../../../api/incident-changes.ts';
import {
  type IncidentDiagnosis,
  DIAGNOSIS_LIMITS as MAX,
} from '../../../api/incident-diagnosis.ts';
import { changeText } from '../../../base/domain/change.ts';
import { isOfProgram } from '../../../base/domain/outage.ts';
import { shellQuoted } from '../../../base/domain/shell-quote.ts';
import { withoutSubject } from '../../incidents/text/diagnosis.ts';
import { type Fault, FIT, type Suspect } from './suspects.ts';

const UNSURE_PERCENT = 50;
const RECENT_S = 300;

/** Shortens the text, and never the command. */
const withCommand = (text: string, command: string | undefined): string => {
  const end = command === undefined ? '.' : `: kubectl ${command}`;
  return text.slice(0, MAX.text - end.length) + end;
};

const remedyOf = ({ change, workload }: Suspect): readonly [text: string, command?: string] => {
  const { kind, object, operation, fields, lagMs, loadedMs } = change;
  const what = `${object.kind} ${object.name}`;
  const target = `${object.kind.toLowerCase()}/${shellQuoted(object.name)}${object.namespace && ` -n ${object.namespace}`}`;
  if (operation === 'Deleted')
    return [`create ${what} again from its manifest, unless it was deleted on purpose`];
  if (kind === 'Replicas')
    return [
      `scale ${what} back, unless it was scaled on purpose`,
      `scale ${target} --replicas=${Number(fields[0]?.from)}`,
    ];
  if (kind === 'ConfigMap') {
    const needsRestart = lagMs === undefined || loadedMs !== undefined;
    return [
      `revert the change to ${what}${needsRestart ? `, then restart ${workload.name}` : ''}`,
      `edit ${target}`,
    ];
  }
  // A quarantine looks exactly like a fault.
  const isControl = ['NetworkPolicy', 'Quota', 'Node'].includes(kind);
  return [
    isControl
      ? `review ${what} with its owner, because the change may be deliberate`
      : `revert the change to ${what}`,
    `describe ${target}`,
  ];
};

const evidenceOf = ({ change, workload }: Suspect, { onsetMs }: Fault): string => {
  const seconds = Math.round((onsetMs - change.atMs) / 1_000);
  const recent = seconds > 0 ? `${seconds} s before the fault` : 'as the fault began';
  const earlier =
    change.loadedMs === undefined
      ? 'before the fault'
      : 'earlier, and its containers first read that just before the fault';
  return `${workload.name}: ${changeText(change)} ${seconds > RECENT_S ? earlier : recent}`.slice(
    0,
    MAX.text,
  );
};

/** Makes a workload the cause. Those that were affected through the previous one now are through it. */
const movedTo = (
  { name, uid }: Suspect['workload'],
  fault: { readonly kind: string; readonly fact?: true },
  { release: _, doubt: __, ...diagnosis }: IncidentDiagnosis,
  doubt: string | undefined,
): IncidentDiagnosis => {
  const { cause, chain, others } = diagnosis;
  const percent = cause?.workloadUid === uid ? (cause?.percent ?? UNSURE_PERCENT) : UNSURE_PERCENT;
  return {
    ...diagnosis,
    cause: {
      name,
      ...(uid && { workloadUid: uid }),
      ...fault,
      percent: doubt === undefined ? 99 : percent,
    },
    ...(doubt !== undefined && { doubt }),
    others: doubt === undefined ? [] : others.filter((each) => each.name !== name),
    chain: chain
      .filter((each) => each.name !== name)
      .map((each) => (each.through === cause?.name ? { ...each, through: name } : each)),
  };
};

const asCause = (
  diagnosis: IncidentDiagnosis,
  suspect: Suspect,
  fault: Fault,
): IncidentDiagnosis => {
  const { change, workload, fit, role } = suspect;
  const what = `${change.object.kind} ${change.object.name}`;
  const isConfirmed = fit === FIT.certain || (fault.isConfirmed && role === 'cause');
  const doubt = isConfirmed ? undefined : `only the time and the kind of failure point to ${what}`;
  const [remedy, command] = remedyOf(suspect);
  return {
    ...movedTo(
      workload,
      {
        kind: change.kind === 'Replicas' ? 'Scaling' : 'Configuration',
        ...(fit === FIT.certain && { fact: true }),
      },
      diagnosis,
      doubt,
    ),
    evidence: [
      { text: evidenceOf(suspect, fault), traceIds: [] },
      ...diagnosis.evidence.filter(({ text }) => !text.includes(`its ${what} `)),
    ].slice(0, MAX.signs),
    advice: withCommand(
      `${workload.name}: ${isConfirmed ? '' : 'if the evidence fits, '}${remedy}`,
      command,
    ),
  };
};

/** The advice that follows stays whole, since it may end with a command. */
const beginningWith = (first: string, { advice, cause }: IncidentDiagnosis): string => {
  if (advice.startsWith(first)) return advice;
  const rest = withoutSubject(cause?.name ?? '', advice).replace(/^(Start|No)\b/, (word) =>
    word.toLowerCase(),
  );
  const both = `${first}. Then ${rest}`;
  return both.length <= MAX.text ? both : advice;
};

const asHint = (
  diagnosis: IncidentDiagnosis,
  { change, role }: Suspect,
  fault: Fault,
): IncidentDiagnosis => {
  // Not its manager or fields: anyone who writes the object chooses them, and they could pass for the command.
  const what = `${change.object.kind} ${change.object.name}`;
  const advice = beginningWith(
    `First review the change to ${what}, which may be deliberate`,
    diagnosis,
  );
  // The callee that the analysis blames may be fine.
  const competes =
    (role === 'caller' || fault.kind === 'Dns') && diagnosis.doubt === undefined && !fault.outage;
  const doubt = `the change to ${what} could explain it too`;
  return { ...diagnosis, advice, ...(competes && { doubt }) };
};

export const withSuspects = (
  diagnosis: IncidentDiagnosis,
  suspects: readonly Suspect[],
  fault: Fault,
): IncidentDiagnosis => {
  const [first] = suspects;
  const isOfRelease = fault.kind === 'Rollout' || fault.release !== undefined;
  const isNamed = ({ change: { kind }, role }: Suspect): boolean =>
    kind === 'Flag' || (kind === 'Template' && role === 'cause' && isOfRelease);
  if (first === undefined || suspects.some(isNamed)) return diagnosis;
  // What Kubernetes says is more exact than "a change of configuration".
  const hasOwnReason =
    fault.outage !== undefined && !isOfProgram(fault.outage.reason) && !isOfRelease;
  const isRival = ({ change, workload }: Suspect): boolean =>
    workload.name !== first.workload.name ||
    (change.kind === 'Template' && change.operation !== 'Deleted');
  const isCause = first.fit >= FIT.likely && !hasOwnReason && !suspects.some(isRival);
  return isCause ? asCause(diagnosis, first, fault) : asHint(diagnosis, first, fault);
};

/** @param secrets those that the containers of `client` refer to */
export const withSecrets = (
  diagnosis: IncidentDiagnosis,
  client: Suspect['workload'],
  secrets: readonly IncidentChange[],
  { isLoginRefused }: Fault,
): IncidentDiagnosis => {
  const names = secrets.map(({ name }) => `Secret ${name}`).join(' and ');
  if (!isLoginRefused)
    return {
      ...diagnosis,
      advice: beginningWith(
        `The pods were only restarted, so first check whether ${names} changed`,
        diagnosis,
      ),
    };
  const doubt =
    'Homeostat does not read Secrets, and the password may as well have changed on the server';
  const advice = `${client.name}: its login is refused; check that the server accepts the credentials in ${names}, and restart the pods after correcting them`;
  return {
    ...movedTo(client, { kind: 'Configuration' }, diagnosis, doubt),
    advice: withCommand(
      advice,
      `describe secret/${shellQuoted(secrets[0]?.name ?? '')} -n ${client.namespace}`,
    ),
  };
};
