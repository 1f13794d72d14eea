// SPDX-License-Identifier: Apache-2.0
/**
 * What the evidence of a container says under a policy with a `resize` step. To *give room* is to raise the
 * memory limit of one running container. The *proof* of a leak is that its resident memory then passes the original
 * limit, where it would have been killed. analysis/leaks/room.ts sets these values.
 */
import type { Evidence } from './evidence.ts';

/** The class of memory that rises towards its limit, and is not known to leak. It leads to a resize and nothing else. */
export const NEAR_LIMIT = 'near-limit';

type Measured = Pick<Evidence, 'measures'>;

export const isNearLimit = (evidence: { readonly classification: string } | undefined): boolean =>
  evidence?.classification === NEAR_LIMIT;

/** The container should get room now, whether or not it is known to leak. */
export const needsRoom = ({ measures }: Measured): boolean => measures['needsRoom'] === 1;

export const hasRoom = ({ measures }: Measured): boolean =>
  measures['originalLimitBytes'] !== undefined;

/** The trend shows a leak, but there is time to wait for the proof. Only an approver restarts the pod before it. */
export const awaitsProof = ({ measures }: Measured): boolean => measures['awaitsProof'] === 1;

/** The resident memory has passed the original limit. */
export const hasPassedLimit = ({ measures }: Measured): boolean => measures['passedLimit'] === 1;

/** Advice for memory that may be page cache. */
export const RESIDENT_METRICS =
  'To tell, Homeostat needs container.memory.rss, and for shared memory a Prometheus with container_memory_cache, container_memory_total_active_file_bytes and container_memory_total_inactive_file_bytes';
