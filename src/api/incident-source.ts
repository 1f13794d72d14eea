// SPDX-License-Identifier: Apache-2.0
/** `Incident.status.source`: where in Git a bad release came from, and the pull request that reverts it. */

import { z } from 'zod';
import { CHANGE_LIMITS } from './incident-changes.ts';
import { MAX_WRITTEN } from './revert.ts';
import { atomicList } from './rule.ts';
import { objectNameSchema, timeSchema, uidSchema } from './scalars.ts';

/** The kinds that deploy from Git: two of Flux, and that of Argo CD. */
export const APPLICATION_KINDS = ['Kustomization', 'HelmRelease', 'Application'] as const;
/** The most changed fields and commits that an Incident stores. */
export const MAX_LISTED = 20;
/** The most files that a revert restores. */
export const MAX_RESTORED_FILES = 50;
/** The most files of a release that an Incident stores. */
export const MAX_RELEASE_FILES = 64;
/** The longest patch that an Incident stores. */
export const MAX_SOURCE_PATCH = 8192;

const applicationRefSchema = z.object({
  kind: z.enum(APPLICATION_KINDS).describe('Kind of the Flux or Argo CD object.'),
  namespace: objectNameSchema.describe('Its namespace.'),
  name: objectNameSchema.describe('Its name.'),
  uid: uidSchema.describe('Its UID.'),
});

/** Identifies a Flux Kustomization, a HelmRelease or an Argo CD Application. */
export type ApplicationRef = z.output<typeof applicationRefSchema>;

const commitSchema = z
  .string()
  .max(64)
  .regex(/^[0-9a-f]{12,64}$/);
const digestSchema = z.string().max(160);

const namedSchema = z.object({
  kind: z.string().max(63).describe('Its kind.'),
  name: objectNameSchema.describe('Its name, in the namespace of the Incident.'),
});

const gitDeploySchema = z.object({
  workload: namedSchema.describe('The workload that the suspect change reaches.'),
  time: timeSchema.describe('When the last of the objects was changed.'),
  objects: atomicList(
    namedSchema.extend({
      keys: atomicList(z.string().max(253), { max: CHANGE_LIMITS.fields })
        .optional()
        .describe('Of a ConfigMap: the keys that are suspected; unset if any may be the cause.'),
      replicas: z.boolean().optional().describe('True if its number of replicas is restored.'),
    }),
    { max: MAX_WRITTEN },
  ).describe('The objects to restore.'),
});

export type GitDeploy = z.output<typeof gitDeploySchema>;

/** Schema of a bad release as Git has it. It is recorded once, while the bad template is live. */
export const gitReleaseSchema = z.object({
  application: applicationRefSchema
    .optional()
    .describe('The application that lists the workload among its resources.'),
  trackedBy: z
    .string()
    .max(507)
    .optional()
    .describe(
      "Without `application`: the Argo CD Application that the workload's own labels or annotations name. It may be in another cluster.",
    ),
  parent: applicationRefSchema
    .optional()
    .describe(
      'Set if the release changed a HelmRelease or an Application: the application that applies that.',
    ),
  repository: z.string().max(512).optional().describe('Repository URL, without credentials.'),
  branch: z
    .string()
    .max(255)
    .optional()
    .describe('The branch that is deployed; `HEAD` for the default branch. Unset for a tag.'),
  path: z.string().max(512).optional().describe('Directory of the application in the repository.'),
  goodRevision: commitSchema.optional().describe('The last commit deployed before the release.'),
  badRevision: commitSchema.optional().describe('The commit that deployed the bad template.'),
  goodDigest: digestSchema.optional().describe("Flux's digest of the good revision's manifests."),
  badDigest: digestSchema.optional().describe("Flux's digest of the bad revision's manifests."),
  hydrated: z
    .object({
      repository: z.string().max(512).optional().describe('Its repository.'),
      branch: z.string().max(255).optional().describe('The generated branch.'),
      path: z.string().max(512).optional().describe('Directory of the application in it.'),
      goodRevision: commitSchema.optional().describe('Its last commit before the release.'),
      badRevision: commitSchema.optional().describe('Its commit with the bad template.'),
    })
    .optional()
    .describe(
      "What the Application syncs, if Argo CD's source hydrator generates that. The other fields then describe the dry source.",
    ),
  isShared: z
    .boolean()
    .optional()
    .describe(
      'True if the application also deploys to other namespaces, or deploys other applications.',
    ),
  automation: z
    .object({
      tool: z
        .enum(['FluxImageAutomation', 'ArgoCDImageUpdater', 'Bot'])
        .describe('Bot: another program is the author of the commit.'),
      imagePolicy: z
        .string()
        .max(317)
        .optional()
        .describe("Flux's ImagePolicy, as NAMESPACE/NAME."),
    })
    .optional()
    .describe('Set if a tool wrote the release, and may write it again after a revert.'),
  missing: z
    .string()
    .max(1024)
    .optional()
    .describe('Why the revisions or the repository are not known.'),
  deploy: gitDeploySchema
    .optional()
    .describe("Set if more than the workload's pod template is to be reverted, or something else."),
  templateHash: z
    .string()
    .max(253)
    .describe('Hash of the bad pod template; empty if only other objects are to be reverted.'),
  changes: atomicList(
    z.object({
      field: z.string().max(256).describe('Field of the pod template.'),
      good: z.string().max(256).optional().describe('Previous value; unset if it had none.'),
      bad: z.string().max(256).optional().describe('Value in the release; unset if it has none.'),
    }),
    { max: MAX_LISTED },
  ).describe(
    'What the release changed in the pod template. Values of variables and arguments are masked.',
  ),
  patch: z
    .string()
    .max(MAX_SOURCE_PATCH)
    .optional()
    .describe(
      'JSON patch that restores the previous template; unset if it is too large, or would hold the value of a variable or an argument.',
    ),
  goodTemplateHash: z
    .string()
    .max(253)
    .optional()
    .describe(
      'Set instead of a `patch` with such a value: hash of the previous template, from which `fix` builds it.',
    ),
});

/** A bad release as Git has it. */
export type GitRelease = z.output<typeof gitReleaseSchema>;

const pullRequestSchema = z.object({
  state: z
    .enum(['Pending', 'Open', 'Merged', 'Closed', 'NotOpened'])
    .describe('Pending: recorded, and not yet confirmed by the Git host.'),
  branch: z.string().max(255).describe('The branch with the revert.'),
  url: z.string().max(1024).optional().describe('Web address of the pull request.'),
  message: z
    .string()
    .max(1024)
    .optional()
    .describe('Why it was not opened or was closed, or the last error of the Git host.'),
  attempts: z.int32().min(0).optional().describe('Failed attempts to open it.'),
  retryAt: timeSchema.optional().describe('Time of the next attempt.'),
});

/** The pull request of an Incident. */
export type PullRequestStatus = z.output<typeof pullRequestSchema>;

const releaseFileSchema = z.object({
  path: z.string().max(512).describe('Path in the repository.'),
  owner: z
    .enum(['Workload', 'Shared', 'Other'])
    .describe(
      'Workload: a revert restores it. Other: a revert leaves it. Shared: restoring it may affect others, so no revert is offered.',
    ),
  note: z.string().max(256).optional().describe('Why it is shared.'),
});

/** A file that a release changed. */
export type ReleaseFile = z.output<typeof releaseFileSchema>;

/** Schema of `Incident.status.source`. */
export const incidentSourceSchema = gitReleaseSchema
  .extend({
    revert: z
      .string()
      .max(4096)
      .optional()
      .describe('The command that reverts the release, in the root of a clone of the branch.'),
    commits: atomicList(
      z.object({
        revision: commitSchema.describe('The commit.'),
        author: z.string().max(128).describe('Name of its author.'),
        subject: z.string().max(128).describe('First line of its message.'),
        isSuspect: z.boolean().describe('True if it changes the workload, or may do so.'),
      }),
      { max: MAX_LISTED },
    )
      .optional()
      .describe('The commits of the release, newest first, if the Git host was asked.'),
    files: atomicList(releaseFileSchema, { max: MAX_RELEASE_FILES })
      .optional()
      .describe('The files that the suspected commits change, if the Git host was asked.'),
    pullRequest: pullRequestSchema.optional().describe('The pull request that reverts it.'),
    earlierPullRequests: atomicList(
      pullRequestSchema.pick({ state: true, branch: true, url: true }).extend({
        goodRevision: commitSchema.optional().describe('The commit that it returns to.'),
      }),
      { max: MAX_LISTED },
    )
      .optional()
      .describe(
        'Those from before a further bad commit. Each is closed once `pullRequest` returns to the same commit.',
      ),
  })
  .describe('Set for a bad release that Flux or Argo CD deployed: what to revert in Git.');

/** `Incident.status.source`. */
export type IncidentSource = z.output<typeof incidentSourceSchema>;
