// SPDX-License-Identifier: Apache-2.0
/** What a model may answer to a case file, and how that becomes a HealingProposal. MCP and the endpoint share both. */

import { z } from 'zod';
import {
  type HealingProposalSpec,
  PROPOSAL_LIMITS as MAX,
  PROPOSALS,
} from '../../../api/healing-proposal.ts';
import { API_VERSION } from '../../../api/scalars.ts';
import { hashName } from '../../../base/domain/runtime/hash-name.ts';
import { redact } from '../../../base/domain/text/redact.ts';
import type { CaseFile } from '../case-file/case-file.ts';

/** It has no upper limits, since models cannot count: `proposalFrom` cuts what is too long. */
export const answerSchema = z.object({
  cause: z
    .string()
    .nullable()
    .default(null)
    .describe(
      'The workload at fault, as Kind/name. null if the case file does not show the cause.',
    ),
  items: z
    .array(z.int().min(1))
    .describe(
      `The numbers of up to ${MAX.items} items that show the cause. Empty without a cause.`,
    ),
  sentence: z.string().min(1).describe('What is wrong and why, in one short sentence.'),
  entry: z.string().describe('The id of one entry of the menu.'),
  advice: z.string().nullable().default(null).describe('What a user should do or check, or null.'),
});

interface NewProposal {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly namespace: string; readonly name: string };
  readonly spec: HealingProposalSpec;
}

/** A model may repeat a credential that it has seen elsewhere. A cut before the masking could leave half of it. */
const masked = (text: string, max: number): string => {
  const whole = redact(text).toWellFormed();
  return whole.length > max ? `${whole.slice(0, max - 1).replace(/\p{Cs}$/u, '')}…` : whole;
};

/** Some clients can only send null as a text. */
const given = (text?: string | null) => (text && text !== 'null' ? text : undefined);

/**
 * Returns the object to create, or what is wrong with the answer; that text repeats none of the model's words. The same
 * answer to the same file gets the same name, so a repeated create fails with 409 and adds nothing.
 */
export const proposalFrom = (
  file: CaseFile,
  answer: z.input<typeof answerSchema>,
  { proposer, source }: Pick<HealingProposalSpec, 'proposer' | 'source'>,
): { readonly proposal: NewProposal } | { readonly problem: string } => {
  const { incident, namespace, basis, madeAtMs } = file;
  if (incident === undefined)
    return { problem: 'the workload has no open Incident, so there is nothing to propose for' };
  const entry = file.menu.find(({ id }) => id === answer.entry);
  if (entry === undefined) return { problem: '`entry` must be the id of an entry of the menu' };
  const [cause, advice] = [given(answer.cause), given(answer.advice)];
  const cited = [...new Set(answer.items)].slice(0, MAX.items);
  const unknown = cited.filter((each) => !file.items.some(({ number }) => number === each));
  if (unknown.length > 0) return { problem: `the case file has no item ${unknown.join(', ')}` };
  const items = file.items
    .filter(({ number }) => cited.includes(number))
    .map(({ number, kind, object }) => ({ number, kind, object: object.slice(0, MAX.object) }));
  const workload = file.workloads
    .map(({ kind, name }) => `${kind}/${name}`)
    .find((each) => each.toLowerCase() === cause?.toLowerCase());
  if (cause !== undefined && workload === undefined)
    return { problem: '`cause` must be null, or a workload of the case file as Kind/name' };
  if (workload !== undefined && items.length === 0)
    return { problem: '`items` must name at least one item that shows the cause' };

  const spec = {
    incidentRef: incident,
    basis,
    madeAt: new Date(madeAtMs).toISOString(),
    entry: entry.id,
    ...(entry.version !== undefined && { targetVersion: entry.version }),
    proposer,
    source: source.slice(0, MAX.source),
    ...(workload !== undefined && { cause: { workload, items } }),
    sentence: masked(answer.sentence, MAX.sentence),
    ...(advice && { advice: masked(advice, MAX.advice) }),
  };
  const metadata = { namespace, name: hashName(incident.name, [JSON.stringify(spec)]) };
  return { proposal: { apiVersion: API_VERSION, kind: PROPOSALS.kind, metadata, spec } };
};
