// SPDX-License-Identifier: Apache-2.0
/** Reads only what the operator writes, so it holds whether or not the named cause is the true one. */
import type { Incident } from '../../../src/api/incident.ts';
import { restsOnLead } from '../../../src/base/domain/diagnosis/cause.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from './oracle.ts';

const DUE_S = 30;
/** The reasons that name no rule. */
const VAGUE = ['Detected', 'NoRemedy', 'NotConfident'];
/** What an undo or a higher limit cures. A restart may cure what a lead names. */
const CURABLE_KINDS = ['Rollout', 'Configuration', 'Scaling', 'Memory', 'Cpu'];

const curableCauseOf = ({ status }: Incident): string | undefined => {
  const { check, cause, doubt } = status?.diagnosis ?? {};
  if (!cause || !status?.problems?.some(({ state }) => state === 'Firing')) return undefined;
  const isCurable = restsOnLead(check) || (!doubt && CURABLE_KINDS.includes(cause.kind));
  return isCurable ? `${check} of ${cause.name}` : undefined;
};

/** A guard's refusal has a reason of its own, and a rule against a restart must be in the message too. */
const hasFixOrRule = ({ status }: Incident): boolean =>
  !VAGUE.includes(status?.reason ?? 'Detected') ||
  (status?.message ?? '').includes('no restart is proposed');

const checkIncident = (versions: Run['recorder']['incidents'], endS: number): readonly Check[] => {
  const causes = new Map<string, number | undefined>();
  let idle: { cause: string; sinceS: number } | undefined;
  for (const [index, { atS, object }] of versions.entries()) {
    const cause = curableCauseOf(object);
    if (cause !== undefined && !causes.has(cause)) causes.set(cause, undefined);
    if (cause === undefined || hasFixOrRule(object)) idle = undefined;
    else if (idle?.cause !== cause) idle = { cause, sinceS: atS };
    if (idle && (versions[index + 1]?.atS ?? endS) - idle.sinceS > DUE_S)
      causes.set(idle.cause, idle.sinceS);
  }
  return [...causes].map(([cause, idleS]) => ({
    about: cause.replace(/ .*/, ''),
    ...resultOf(idleS === undefined, null),
    message: `the cause ${cause} got neither a fix nor a rule against one within ${DUE_S} s of ${timeOf(idleS ?? 0)}`,
  }));
};

/** A named cause that an undo, a restart or a limit can cure gets a fix in time, or the Incident names what forbids it. */
export const fixOrRule: Oracle = {
  name: 'A fix or a rule',
  share: 1,
  check: ({ recorder, episode }) =>
    [...Map.groupBy(recorder.incidents, ({ object }) => object.metadata.uid).values()].flatMap(
      (versions) => checkIncident(versions, episode.seconds),
    ),
};
