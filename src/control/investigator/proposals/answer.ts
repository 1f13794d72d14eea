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

/** Every field is required, as servers with strict structured output demand. */
export const answerSchema = z.strictObject({
  cause: z
    .string()
    .max(MAX.object)
    .nullable()
    .describe(
      'The workload at fault, as Kind/name. null if the case file does not show the cause.',
    ),
  items: z
    .array(z.int().min(1))
    .max(MAX.items)
    .describe('The numbers of the items that show the cause. Empty if the cause is null.'),
  sentence: z.string().min(1).max(MAX.sentence).describe('What is wrong and why, in one sentence.'),
  entry: z.string().min(1).max(MAX.entry).describe('The id of one entry of the menu.'),
  advice: z
    .string()
    .max(MAX.advice)
    .nullable()
    .describe('What a user should do or check, or null.'),
});

export type ModelAnswer = z.output<typeof answerSchema>;

export interface NewProposal {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly namespace: string; readonly name: string };
  readonly spec: HealingProposalSpec;
}

/** A model may repeat a credential that it has seen elsewhere. */
const masked = (text: string, max: number): string => redact(text).slice(0, max);

/**
 * Returns the object to create, or what is wrong with the answer; that text repeats none of the model's words. The same
 * answer to the same file gets the same name, so a repeated create fails with 409 and adds nothing.
 */
export const proposalFrom = (
  file: CaseFile,
  answer: ModelAnswer,
  { proposer, source }: Pick<HealingProposalSpec, 'proposer' | 'source'>,
): { readonly proposal: NewProposal } | { readonly problem: string } => {
  const { incident, namespace, basis, madeAtMs } = file;
  if (incident === undefined)
    return { problem: 'the workload has no open Incident, so there is nothing to propose for' };
  const entry = file.menu.find(({ id }) => id === answer.entry);
  if (entry === undefined) return { problem: '`entry` must be the id of an entry of the menu' };
  const unknown = answer.items.filter(
    (cited) => !file.items.some(({ number }) => number === cited),
  );
  if (unknown.length > 0) return { problem: `the case file has no item ${unknown.join(', ')}` };
  const items = file.items
    .filter(({ number }) => answer.items.includes(number))
    .map(({ number, kind, object }) => ({ number, kind, object: object.slice(0, MAX.object) }));
  const workload = file.workloads
    .map(({ kind, name }) => `${kind}/${name}`)
    .find((each) => each.toLowerCase() === answer.cause?.toLowerCase());
  if (answer.cause !== null && workload === undefined)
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
    ...(answer.advice && { advice: masked(answer.advice, MAX.advice) }),
  };
  const name = hashName(incident.name, [JSON.stringify(spec)]);
  return {
    proposal: {
      apiVersion: API_VERSION,
      kind: PROPOSALS.kind,
      metadata: { namespace, name },
      spec,
    },
  };
};
