// SPDX-License-Identifier: Apache-2.0
/** Copies what models have proposed into the status of an Incident, for those who show it. No decision reads it. Pure. */

import {
  type HealingProposal,
  isSettled,
  PROPOSAL_LIMITS as MAX,
  type ModelNote,
} from '../../api/healing-proposal.ts';
import type { Incident } from '../../api/incident.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { redact } from '../../base/domain/text/redact.ts';
import { occurredAtMs } from './occurrences.ts';

const createdMs = ({ metadata }: HealingProposal): number => Date.parse(metadata.creationTimestamp);

const byIncident = oncePer((proposals: readonly HealingProposal[]) =>
  Map.groupBy(
    proposals.toSorted(
      (a, b) => createdMs(a) - createdMs(b) || a.metadata.name.localeCompare(b.metadata.name),
    ),
    ({ spec }) => spec.incidentRef.uid,
  ),
);

/**
 * Returns the proposals for the newest occurrence of an Incident, oldest first.
 * @param proposals those of its namespace
 */
export const proposalsFor = (
  incident: Pick<Incident, 'metadata' | 'status'>,
  proposals: readonly HealingProposal[],
): readonly HealingProposal[] => {
  // An object has its time in whole seconds.
  const sinceMs = occurredAtMs(incident) - 1_000;
  return (byIncident(proposals).get(incident.metadata.uid) ?? []).filter(
    (each) => createdMs(each) > sinceMs,
  );
};

/** One masked line without control or invisible characters. The object may have been made without our tools. */
const plain = (text: string, max: number): string =>
  redact(text)
    .replaceAll(/[\p{C}\s]+/gu, ' ')
    .trim()
    .slice(0, max)
    .toWellFormed() || '-';

const noteOf = oncePer(
  ({ metadata, spec, status }: HealingProposal): ModelNote => ({
    name: metadata.name,
    entry: spec.entry,
    ...(status?.action && { action: status.action }),
    proposer: spec.proposer,
    source: plain(spec.source, MAX.source),
    ...(spec.cause && { cause: plain(spec.cause.workload, MAX.object) }),
    sentence: plain(spec.sentence, MAX.sentence),
    ...(spec.advice && { advice: plain(spec.advice, MAX.advice) }),
  }),
);

/** Leaves out what is refused or not checked yet. An open request comes first, then what waits, then the newest. */
export const modelNotesOf = (
  incident: Pick<Incident, 'metadata' | 'status'>,
  proposals: readonly HealingProposal[],
): ModelNote[] => {
  const rankOf = (each: HealingProposal): number =>
    isSettled(each) ? 2 : Number(each.status?.action === undefined);
  return proposalsFor(incident, proposals)
    .filter(({ status }) => status !== undefined && status.result !== 'Refused')
    .reverse()
    .sort((a, b) => rankOf(a) - rankOf(b))
    .slice(0, MAX.notes)
    .map(noteOf);
};
