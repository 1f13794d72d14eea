// SPDX-License-Identifier: Apache-2.0
/**
 * What an uninstall does with suspended syncs. It resumes one only where the operator would, since the sync deploys
 * whatever Git has. Any other stays suspended, with a note on its object that outlasts the Job's log and the CRDs.
 *
 * The Job has no credentials for Git, so it sees only a fix that the cluster shows. Up to its removal, the operator has
 * looked for the others every few seconds.
 */
import type { HealingAction } from '../../api/healing-action.ts';
import { LABELLED_KINDS, type Suspension, type SuspensionStatus } from '../../api/suspension.ts';
import { STILL_SUSPENDED, SUSPENDED_BY } from '../../base/domain/cluster/marks.ts';
import { isSuspendable } from '../../base/domain/cluster/workload-kinds.ts';
import { type ReadPorts, readList, readObject } from '../../control/gather/reads.ts';
import {
  collectionFor,
  type Hold,
  holdOf,
  holdsOn,
  isInEffect,
  partsOf,
  placeOf,
  templateHashOf,
  uninstallNote,
} from '../../control/gitops/suspension.ts';
import { evaluateSuspension } from '../../control/healing/suspension/evaluate.ts';
import {
  type FoundHolds,
  readApplicationHolds,
  type SuspensionScope,
} from '../../control/healing/suspension/holds.ts';
import {
  recordSuspension,
  resume,
  resumeFailure,
} from '../../control/healing/suspension/resume.ts';
import {
  isSuspending,
  isTakenBack,
  RECORDS,
  restoredAtMs,
} from '../../kubernetes/objects/healing-action.ts';
import { parseIncident } from '../../kubernetes/objects/parse-incident.ts';
import { parseHealingAction } from '../../kubernetes/objects/parse-kinds.ts';
import { listAt } from '../../kubernetes/objects/raw-json.ts';
import type { Leftovers } from './report.ts';

const MAX_MESSAGE_LENGTH = 2048;

/** A hold, and why it may end; without `end` it stays. */
interface Decision {
  readonly hold: Hold;
  readonly record?: HealingAction;
  readonly end?: SuspensionStatus;
}

const decide = async (
  ports: ReadPorts,
  record: HealingAction,
  suspension: Suspension,
  all: readonly HealingAction[],
): Promise<Decision> => {
  const place = { ...RECORDS, resource: 'incidents', namespace: record.metadata.namespace };
  // The operator may list Incidents, but not get one.
  const incidents = await readList(ports, place);
  const incident = (incidents.kind === 'known' ? incidents.value : [])
    .flatMap((raw) => parseIncident(raw) ?? [])
    .find(({ metadata }) => metadata.name === record.spec.incidentRef.name);
  const subject = { record, suspension, incident, isTakenBack: isTakenBack(record, all) };
  const { facts, next, mayResume } = await evaluateSuspension(ports, subject);
  // The action was interrupted, so the good version may have been written without a record of that.
  const mayBeRestored =
    record.status?.finishedAt === undefined &&
    restoredAtMs(record) === null &&
    templateHashOf(facts.workload) !== suspension.badTemplate;
  const hold = holdOf(record, suspension);
  return { hold, record, ...(mayResume && !mayBeRestored && { end: next }) };
};

/** Reads the holds from the suspended objects themselves, since their HealingActions may be gone. */
const readHolds = async (ports: ReadPorts, scope: SuspensionScope): Promise<FoundHolds> => {
  const onApplications = await readApplicationHolds(ports, scope);
  const [holds, unread] = [[...onApplications.holds], [...onApplications.unread]];
  for (const kind of LABELLED_KINDS) {
    // Kinds other than workloads may not be installed, or the operator may not list them.
    const isOptional = !isSuspendable(kind);
    const place = { ...collectionFor(kind), labelSelector: SUSPENDED_BY };
    const list = await readList(ports, place, isOptional);
    if (list.kind === 'unknown') unread.push(list.missing);
    else holds.push(...list.value.flatMap((each) => holdsOn(kind, each)));
  }
  return { holds, unread };
};

/**
 * Ends a hold, or puts the note on each of its objects that is still suspended. Returns that note, or why a request has
 * failed.
 */
const carryOut = async (
  ports: ReadPorts,
  { hold, end }: Decision,
): Promise<{ readonly note?: string; readonly failure?: string }> => {
  let note: string | undefined;
  for (const part of partsOf(hold)) {
    const place = placeOf(part.object);
    const read = await readObject(ports, place);
    const ownNote = uninstallNote(hold, read.kind === 'known' ? read.value : null);
    const failed = (why: string) => ({
      failure: end ? resumeFailure(hold, why) : `${ownNote} (the note was not written: ${why})`,
    });
    if (read.kind === 'unknown') return failed(read.missing);
    const stays = end === undefined && isInEffect(part, read.value);
    const body = { metadata: { annotations: { [STILL_SUSPENDED]: ownNote } } };
    const reply = await (stays
      ? ports.cluster.send({ ...place, verb: 'patch', patchType: 'merge', body })
      : resume(ports, part, read.value));
    if (reply.kind !== 'ok') return failed(reply.message);
    if (stays) note = ownNote;
  }
  return { ...(note && { note }) };
};

/** The status after an uninstall. One that stays keeps its state, so that a new installation continues it. */
const statusAfter = (
  record: HealingAction,
  end: SuspensionStatus | undefined,
  note: string | undefined,
): SuspensionStatus => {
  if (note !== undefined) {
    const state = record.status?.suspension?.state === 'Overdue' ? 'Overdue' : 'Suspended';
    return { state, message: note.slice(0, MAX_MESSAGE_LENGTH) };
  }
  const message = 'nothing was suspended when the operator was uninstalled';
  return { ...(end ?? { reason: 'Uninstalled', message }), state: 'Resumed' };
};

/** Sees once to each suspension. `unfinished` has the notes, and `unread` what has to be tried again. */
export const seeToSuspensions = async (
  ports: ReadPorts,
  scope: SuspensionScope,
): Promise<Leftovers> => {
  const reply = await ports.cluster.send({ verb: 'list', ...RECORDS });
  const items = reply.kind === 'ok' ? listAt(reply.body, 'items') : [];
  const records = items.flatMap((raw) => parseHealingAction(raw) ?? []);
  const decisions: Decision[] = [];
  for (const record of records) {
    const { suspension } = record.spec;
    if (suspension && isSuspending(record))
      decisions.push(await decide(ports, record, suspension, records));
  }
  const found = await readHolds(ports, scope);
  const keyOf = ({ action }: Hold): string => `${action.namespace}/${action.name}`;
  const recorded = new Set(decisions.map(({ hold }) => keyOf(hold)));
  // Only its HealingAction says which release was bad, so a hold without one stays.
  decisions.push(
    ...found.holds.filter((hold) => !recorded.has(keyOf(hold))).map((hold) => ({ hold })),
  );
  const ending = decisions.filter(({ end }) => end);
  const staying = decisions.filter(({ end }) => !end);
  const [unfinished, unread] = [[] as string[], [...found.unread]];
  // The holds that end come first, so that a note names only the annotations that are left.
  for (const { hold, record, end } of [...ending, ...staying]) {
    // A parent may have erased the annotation of another hold on the same Application.
    const isJoined = staying.some(
      (other) =>
        other.hold.isRecorded && !other.hold.isLost && other.hold.object.uid === hold.object.uid,
    );
    const { note, failure } = await carryOut(ports, {
      hold: { ...hold, isJoined },
      ...(end && { end }),
    });
    if (note !== undefined) unfinished.push(note);
    if (failure !== undefined) unread.push(failure);
    else if (record) await recordSuspension(ports, record, statusAfter(record, end, note));
  }
  return { unfinished, unread };
};
