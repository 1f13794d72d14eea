// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { CERTAINTIES, CONCURRENCY_KINDS } from '../base/domain/evidence/concurrency.ts';
import { atomicList } from './rule.ts';

/** How much an Incident holds of concurrency findings, and of each one. */
export const CONCURRENCY_LIMITS = {
  findings: 12,
  nodes: 12,
  edges: 24,
  steps: 12,
  remedies: 4,
  name: 253,
  label: 128,
  text: 512,
} as const;

const MAX = CONCURRENCY_LIMITS;
const name = z.string().max(MAX.name);
const label = z.string().max(MAX.label);
const text = z.string().max(MAX.text);
const nodeIndex = z
  .int32()
  .min(0)
  .max(MAX.nodes - 1);

const waitFor = z.object({
  nodes: atomicList(
    z.object({
      type: z.string().max(63).describe('What it is, such as Pod, Pool, Table or FieldManager.'),
      name: name.describe('Its name.'),
      isBlocker: z.boolean().optional().describe('Removing all blockers ends the wait.'),
    }),
    { max: MAX.nodes },
  ).describe('What waits or is waited for, blockers first.'),
  edges: atomicList(
    z.object({
      from: nodeIndex.describe('Index of the node that waits.'),
      to: nodeIndex.describe('Index of the node that it waits for.'),
      label: label.describe('How the first node depends on the second.'),
    }),
    { max: MAX.edges },
  ).describe('Who waits for whom.'),
  omittedNodes: z.int32().min(1).optional().describe('Number of nodes that did not fit.'),
});

const interleaving = z.object({
  lanes: atomicList(
    z.object({
      route: name.describe('The route of the request.'),
      traceId: z.string().max(32).describe('Its trace.'),
      pod: name.optional().describe('The pod that served it.'),
    }),
    { max: 2 },
  ).describe('The two requests.'),
  steps: atomicList(
    z.object({
      lane: z.int32().min(0).max(1).describe('Index of the request.'),
      offsetMs: z.number().describe('When the step began, in milliseconds after the first.'),
      text: label.describe('What the request did.'),
      isConflict: z.boolean().optional().describe('This step does the harm.'),
    }),
    { max: MAX.steps },
  ).describe('The steps of both requests, in the order in which they happened.'),
  omittedSteps: z.int32().min(1).optional().describe('Number of steps that did not fit.'),
});

const finding = z.object({
  kind: z
    .string()
    .max(63)
    .describe(`What was found: ${Object.keys(CONCURRENCY_KINDS).join(', ')}.`),
  subject: name.describe('The route, pool, partition, field or replica that it is about.'),
  summary: text.describe('What was observed.'),
  certainty: z
    .enum(CERTAINTIES)
    .describe(
      'Proven: the telemetry allows no other explanation. Suspected: it fits, but so could something else.',
    ),
  caveat: text.optional().describe('What limits the claim, such as sampled traces.'),
  waitFor: waitFor.optional().describe('The wait-for graph.'),
  interleaving: interleaving.optional().describe('Two requests that show the problem.'),
  remedies: atomicList(text, { max: MAX.remedies }).describe('What a developer can change.'),
});

/** Schema of `Incident.status.concurrency`. */
export const incidentConcurrencySchema = atomicList(finding, { max: MAX.findings }).describe(
  'Deadlocks, livelocks, races and stale reads that were found.',
);

/** An item of `Incident.status.concurrency`. */
export type StoredFinding = z.output<typeof finding>;
