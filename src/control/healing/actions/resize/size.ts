// SPDX-License-Identifier: Apache-2.0
/** The current and the new memory limit of a container. */
import { z } from 'zod';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { containerStatus } from '../../../../kubernetes/objects/pod-total.ts';
import { at, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { inPod, isGuaranteed, restartsOnResize } from '../../diagnose/limits/target.ts';
import type { ActionFacts, Intent } from '../../execute/action.ts';

const MIB = 2 ** 20;
/** With a steady leak, the container then runs at least 50% longer. */
const DEFAULT_PERCENT = 50;

/** Schema of the field `resize` of a step. */
export const resizeParams = z
  .object({
    when: z
      .enum(['Leaking', 'NearLimit'])
      .optional()
      .describe('No effect. Room is always given before a restart.'),
    byPercent: z
      .int32()
      .min(1)
      .max(400)
      .optional()
      .describe(`How much the limit is raised. Defaults to ${DEFAULT_PERCENT}.`),
    maxMemory: z
      .string()
      .max(16)
      .regex(/^[0-9]+(\.[0-9]+)?[MG]i?$/, {
        error: 'must be an amount of memory such as 512Mi or 2Gi',
      })
      .optional()
      .describe(
        'Maximum memory limit, such as 2Gi. If omitted, `byPercent` and the free memory of the node are the ceilings.',
      ),
  })
  .describe(
    'Gives room to a container whose memory nears its limit: raises that limit in place, once. The restart then waits until the memory outgrows the original limit. Before a template is restarted a second time, a pod keeps its room, and stays if its memory levels off.',
  );

/** The field `resize` of a step. */
export type ResizeParams = z.output<typeof resizeParams>;

/** The memory limit in a container's spec or status, or in the spec of a whole pod; empty if there is none. */
const limitOf = (holder: unknown): string => textAt(holder, 'resources', 'limits', 'memory');

/** Reads the memory of a container, or of a native sidecar, from a raw pod. */
export const memoryOf = (facts: Pick<ActionFacts, 'rawTarget' | 'container'>) => {
  const { spec, pointer = '' } = inPod(facts) ?? {};
  return {
    pointer,
    limitText: limitOf(spec),
    /** `null` if the container has no limit of its own. */
    limitBytes: parseQuantity(limitOf(spec)) || null,
    /** The limit that the kubelet reports; `null` if it reports none. */
    actualBytes: parseQuantity(limitOf(containerStatus(facts.rawTarget, facts.container))),
    wouldRestart: restartsOnResize(spec, 'memory'),
  };
};

/** Computes the limit that the step asks for in bytes: whole MiB, within `maxMemory` and the limit of the whole pod. */
export const wantedBytes = (facts: ActionFacts<ResizeParams>): number => {
  const { byPercent = DEFAULT_PERCENT, maxMemory = '' } = facts.params;
  const bytes = Math.min(
    ((memoryOf(facts).limitBytes ?? 0) * (100 + byPercent)) / 100,
    parseQuantity(maxMemory) ?? Number.POSITIVE_INFINITY,
    parseQuantity(limitOf(at(facts.rawTarget, 'spec'))) || Number.POSITIVE_INFINITY,
  );
  return Math.floor(bytes / MIB) * MIB;
};

/** What the record stores about a resize; the request, the probe and the verification derive from it. */
export interface ResizeChange {
  readonly container: string;
  readonly pointer: string;
  readonly from: string;
  readonly to: string;
  /** The fields to set. A resize must not change the QoS class, so a Guaranteed pod's request is raised too. */
  readonly of: readonly ('limits' | 'requests')[];
  readonly restartCount: number;
}

/** Computes the change that raises the limit. */
export const changeFor = (facts: ActionFacts, toBytes: number): ResizeChange => {
  const { container, target } = facts;
  const { pointer, limitText: from } = memoryOf(facts);
  return {
    container,
    pointer,
    from,
    to: `${toBytes / MIB}Mi`,
    of: isGuaranteed(facts) ? ['limits', 'requests'] : ['limits'],
    restartCount: target.containers.find(({ name }) => name === container)?.restartCount ?? 0,
  };
};

/** Parses the change from the only intent of a record. */
export const changeIn = (intent: Intent | undefined): ResizeChange =>
  JSON.parse(intent?.body ?? '{}');
