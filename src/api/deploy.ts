// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { manualStepSchema } from './replication.ts';
import { atomicList } from './rule.ts';
import { timeSchema } from './scalars.ts';

export const MAX_DEPLOY_OBJECTS = 32;

const word = z.string().max(63);
const name = z.string().max(253);

export const deployerFields = {
  manager: z.string().max(128).describe('The field manager that wrote it, such as `helm`.'),
  origin: z
    .object({
      kind: word.describe(
        "Helm for a release of Helm's CLI, HelmRelease, Kustomization or Application.",
      ),
      namespace: name.describe('Its namespace.'),
      name: name.describe('Its name.'),
      chart: word.optional().describe('The chart and its version, from the label `helm.sh/chart`.'),
    })
    .optional()
    .describe('What was deployed, according to the labels and annotations of the objects.'),
};

/** Schema of `Incident.status.deploy`. */
export const deploySchema = z
  .object({
    ...deployerFields,
    helm: z
      .object({
        from: z.int32().min(1).describe('The revision before it.'),
        to: z.int32().min(1).describe('The revision that it made.'),
      })
      .optional()
      .describe('The revisions of its Helm release, if kube-state-metrics shows them.'),
    time: timeSchema.describe('Its first write.'),
    lastTime: timeSchema.describe('Its last write.'),
    objects: atomicList(
      z.object({
        kind: word.describe('Kind of the object.'),
        name: name.describe('Its name.'),
        operation: word.describe('Created, Updated, Deleted or Recreated.'),
      }),
      { max: MAX_DEPLOY_OBJECTS },
    ).describe('The objects that it was seen to change, the suspects first.'),
    moreObjects: z.int32().min(1).optional().describe('How many more there are.'),
    migration: name.optional().describe('A Job that ran with it, and may have migrated data.'),
    hasDependents: z
      .boolean()
      .optional()
      .describe('Other workloads need what it has added, and `undo` warns of that.'),
    undo: manualStepSchema.optional().describe('How its own tool undoes it.'),
  })
  .describe('The deploy that made the suspect changes. Under GitOps, `source` has its commit.');

export type IncidentDeploy = z.output<typeof deploySchema>;
