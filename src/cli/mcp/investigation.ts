// SPDX-License-Identifier: Apache-2.0
/** The tools with which a model investigates: it reads a case file, proposes one entry of its menu, and learns the verdict. */
import { randomBytes } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { PROPOSAL_LIMITS, PROPOSALS } from '../../api/healing-proposal.ts';
import type { CaseFile } from '../../control/investigator/case-file/case-file.ts';
import { caseFileText } from '../../control/investigator/case-file/text.ts';
import { answerSchema, proposalFrom } from '../../control/investigator/proposals/answer.ts';
import { isAlreadyExists } from '../../kubernetes/client/api-error.ts';
import { collectionPath } from '../../kubernetes/client/resource.ts';
import { type Cluster, whoAmI } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { readCaseFile } from '../read-case-file.ts';
import { findWorkload } from '../workload.ts';
import type { Consent } from './read-only.ts';
import { objectName, oneNamespace, type Tool, tool, workloadName } from './tool.ts';
import { waitForVerdict, watchProposal } from './verdict.ts';

/** An item's number means something only in the file that the model has read, so the server keeps the latest ones. */
const MAX_FILES = 32;
/** The operator usually takes a proposal up within a second or two. */
const HEARD_MS = 20_000;

type CaseFiles = LRUCache<string, CaseFile>;

const subjectOf = async (cluster: Cluster, incident?: string, workload?: string) => {
  if (incident && !workload) return { incident };
  if (incident || !workload) throw new Failure(EXIT.usage, 'Give either `incident` or `workload`');
  const { type, object } = await findWorkload(cluster, workload);
  return { workload: { kind: type.kind, name: object.metadata.name } };
};

const caseFileTool = (files: CaseFiles | undefined): Tool =>
  tool(
    'case_file',
    'The evidence on one Incident or workload as numbered items: symptoms, changes, pods, Events, logs, the diagnosis, and what could not be read. It ends with a menu of the fixes that are possible. Give either `incident` or `workload`.',
    {
      namespace: oneNamespace,
      incident: objectName.optional().describe('The name of an Incident.'),
      workload: workloadName.optional(),
    },
    async ({ namespace, incident, workload }, call) => {
      const asked = call.commandLine(namespace);
      const cluster = await asked.cluster();
      const subject = await subjectOf(cluster, incident, workload);
      const quotes = call.options.readsLogs === true;
      const file = await readCaseFile(cluster, { ...subject, quotes }, asked.now);
      // Random, so that an id from before a restart names no other file.
      const id = randomBytes(4).toString('hex');
      files?.set(id, file);
      return {
        file: files ? id : null,
        withheld: quotes ? null : 'Log lines and values: the server runs without --read-logs.',
        caseFile: caseFileText(file),
      };
    },
  );

const proposeTool = (files: CaseFiles): Tool => ({
  ...tool(
    'propose',
    'Answers a case file with a cause and one entry of its menu. It changes no workload: a fix must pass the guards, and a human must approve it. If the result has `approval`, show its command to the user, and never run it yourself. Then call wait_for_verdict.',
    {
      file: z.string().max(64).describe('The `file` that case_file returned.'),
      ...answerSchema.shape,
      cause: z
        .string()
        .optional()
        .describe(
          'The workload at fault, as Kind/name. Omit it if the case file does not show the cause.',
        ),
      advice: z.string().optional().describe('What a user should do or check.'),
      model: z
        .string()
        .min(1)
        .max(PROPOSAL_LIMITS.source)
        .default('an MCP client')
        .describe('The name of your model, for the approver.'),
    },
    async ({ file: id, model, ...answer }, call) => {
      const file = files.get(id);
      if (file === undefined)
        throw new Failure(
          EXIT.usage,
          'Nothing was proposed: this server has no such case file, or has forgotten it. Call case_file again, and answer from the new file',
        );
      const cluster = await call.commandLine(file.namespace).cluster();
      const made = proposalFrom(file, answer, { proposer: await whoAmI(cluster), source: model });
      if ('problem' in made) {
        const choices = `Its items are 1 to ${file.items.length}, and its entries are ${file.menu.map((each) => each.id).join(', ')}`;
        throw new Failure(EXIT.usage, `Nothing was proposed: ${made.problem}. ${choices}`);
      }
      const { namespace, name } = made.proposal.metadata;
      await cluster
        .request({
          method: 'POST',
          path: collectionPath(PROPOSALS, namespace),
          body: made.proposal,
        })
        .catch((error: unknown) => {
          // The same answer has the same name, so a client may repeat a call.
          if (!isAlreadyExists(error)) throw error;
        });
      const state = await watchProposal(call, { namespace, name }, HEARD_MS, ({ action }) =>
        Boolean(action && action.phase !== 'Planned'),
      );
      if (state.result === 'Refused')
        throw new Failure(
          EXIT.finding,
          `The operator refused HealingProposal ${name} (${state.reason}): ${state.message}. case_file returns the present evidence and menu`,
        );
      return state;
    },
  ),
  writes: true,
});

/** Returns the tools for one server. Without consent to proposals, it has only the case file, and remembers none. */
export const investigationTools = ({ mayPropose }: Consent): readonly Tool[] => {
  if (!mayPropose) return [caseFileTool(undefined)];
  const files: CaseFiles = new LRUCache({ max: MAX_FILES });
  return [caseFileTool(files), proposeTool(files), waitForVerdict];
};
