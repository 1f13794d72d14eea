// SPDX-License-Identifier: Apache-2.0
/** What a policy says of a database whose members vote: `quorum` of a target, and the action `moveLeader`. */
import { z } from 'zod';
import { durationFrom } from './scalars.ts';

/** Where a target names no port. */
export const CLIENT_PORT = 2379;
/** Where `moveLeader` names no cooldown. */
export const MOVE_COOLDOWN = '15m';

/** Schema of `targets[].quorum`. */
export const quorumTargetSchema = z.object({
  system: z.enum(['etcd']).describe('The database. Each member must have the name of its pod.'),
  port: z
    .int32()
    .min(1)
    .max(65_535)
    .optional()
    .describe(`Where each pod serves clients; ${CLIENT_PORT} when left out.`),
  serverName: z
    .string()
    .max(253)
    .regex(/^(\{pod\}|[a-z0-9])[-a-z0-9.]*$/, {
      error: 'must be a DNS name, which may begin with {pod}',
    })
    .optional()
    .describe(
      'Turns TLS on: the name in the certificate of each member, such as `{pod}.etcd.db.svc`. It is never looked up.',
    ),
});

/** What a policy says in `targets[].quorum`. */
export type QuorumTarget = z.output<typeof quorumTargetSchema>;

const params = z
  .object({
    cooldown: durationFrom('10s')
      .optional()
      .describe(`Least time between two moves in one group; ${MOVE_COOLDOWN} when left out.`),
  })
  .describe(
    'Moves the leader of a `quorum` target to a voter that reaches all, when a follower is cut off from the leader alone. Needs no trigger.',
  );

/** The action as policies can name it. */
export const moveLeader = { id: 'moveLeader', params } as const;

/** The step of a policy that moves leaders. */
export interface MovingStep {
  readonly name: string;
  readonly params: z.output<typeof params>;
}

/** Finds that step among those of a policy; `null`: there is none that this version can read. */
export const movingStepOf = (
  steps: readonly { readonly name: string; readonly [field: string]: unknown }[],
): MovingStep | null => {
  const step = steps.find((each) => moveLeader.id in each);
  const { data } = params.safeParse(step?.[moveLeader.id]);
  return step === undefined || data === undefined ? null : { name: step.name, params: data };
};
