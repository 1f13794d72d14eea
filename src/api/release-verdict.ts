// SPDX-License-Identifier: Apache-2.0
/**
 * ReleaseVerdict: the verdicts on the latest releases of one workload. It is an object of its own because Events
 * expire after an hour, and because a CI job can be allowed to read it and nothing else.
 */
import { z } from 'zod';
import { VERDICT_ORDER } from '../base/domain/diagnosis/release.ts';
import type { ReleaseReason } from '../base/domain/reasons/releases.ts';
import { hashName } from '../base/domain/runtime/hash-name.ts';
import { workloadRefSchema } from './healing-action.ts';
import { atomicList, immutable } from './rule.ts';
import { GROUP, type ObjectMeta, reasonSchema, timeSchema, VERSION } from './scalars.ts';

/** Where ReleaseVerdicts live. */
export const VERDICTS = { group: GROUP, version: VERSION, resource: 'releaseverdicts' } as const;

/** As many as a Deployment keeps revisions. */
export const MAX_RELEASES = 10;

/** While requests are compared, the operator updates the status at least this often. */
export const HEARTBEAT_MS = 30_000;

/** Names the ReleaseVerdict of a workload, such as `deployment-web`. */
export const verdictName = ({ kind, name }: Readonly<Record<'kind' | 'name', string>>): string => {
  const plain = `${kind.toLowerCase()}-${name}`;
  return plain.length <= 253 ? plain : hashName(plain, [kind, name]);
};

/** Schema of `ReleaseVerdict.spec`, immutable. */
export const releaseVerdictSpecSchema = immutable(
  z.object({ workload: workloadRefSchema.describe('The workload whose releases are compared.') }),
);

const measure = (description: string) => z.number().min(0).optional().describe(description);
const template = (description: string) => z.string().max(320).describe(description);

const requestsSchema = z.object({
  requests: z.int().min(0).describe('Recent requests that the other values are computed from.'),
  errorPercent: measure('Percentage of requests that failed.'),
  p50Ms: measure(
    'Median duration in milliseconds. Missing if the histogram has no buckets, or too wide ones.',
  ),
  p95Ms: measure('95th percentile of the duration in milliseconds. Missing like `p50Ms`.'),
  meanMs: measure('Mean duration in milliseconds.'),
});

const releaseSchema = z.object({
  template: template('Template hash of its pods.'),
  revision: z.int().min(0).optional().describe('Revision of a Deployment or an Argo Rollout.'),
  verdict: z
    .enum(VERDICT_ORDER)
    .describe(
      'Inconclusive can still become Good or Bad, and Good can become Bad, until the comparison ends.',
    ),
  reason: reasonSchema<ReleaseReason>().describe('Machine-readable reason for the verdict.'),
  message: z.string().max(1024).describe('Human-readable explanation.'),
  baseline: template('Template hash of the release that it is compared with.').optional(),
  before: requestsSchema.optional().describe('Requests of the baseline.'),
  after: requestsSchema.optional().describe('Requests of this release.'),
  worse: z
    .boolean()
    .optional()
    .describe(
      'It did worse than the baseline, but is not known to be the cause. It is no baseline for the next release.',
    ),
  aborted: z
    .boolean()
    .optional()
    .describe('The Argo Rollout was aborted. A retry is listed as a new release.'),
  startedAt: timeSchema.describe('When the release began.'),
  updatedAt: timeSchema.describe('When the verdict was reached; while Pending, the last update.'),
});

/** One release with its verdict. */
export type Release = z.output<typeof releaseSchema>;

/** Schema of `ReleaseVerdict.status`. */
export const releaseVerdictStatusSchema = z.object({
  releases: atomicList(releaseSchema, { max: MAX_RELEASES })
    .optional()
    .describe('The latest releases, newest first.'),
});

/** A ReleaseVerdict as read from the API server. */
export interface ReleaseVerdict {
  readonly metadata: ObjectMeta;
  readonly spec: z.output<typeof releaseVerdictSpecSchema>;
  readonly status: z.output<typeof releaseVerdictStatusSchema>;
}
