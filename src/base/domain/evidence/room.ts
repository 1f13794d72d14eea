// SPDX-License-Identifier: Apache-2.0
/**
 * What the evidence of a container says under a policy with a `resize` step. To *give room* is to raise the memory
 * limit of one running container. analysis/leaks/room.ts and in-room.ts set these measures:
 *
 * | State | Evidence |
 * | --- | --- |
 * | `NearLimit` | fires with `needsRoom` |
 * | `HasRoom` | `originalLimitBytes`, like all below; a leak `awaitsProof`; `unseenMs` without usable samples |
 * | `Outgrown` | `passedLimit`, if resident memory shows that; fires once the raised limit is near |
 * | `LeveledOff` | `leveledBytes` |
 * | `Due` | a leak that is due |
 *
 * `unexplainedBytes` is memory that may be page cache or not, as no source shows its kind.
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

/** Room does not help a leak inside a heap. */
export const isInsideHeap = ({ measures }: Measured): boolean =>
  measures['fullHeapBytes'] !== undefined;

/** The trend shows a leak, but there is time to see whether it outgrows the original limit. */
export const awaitsProof = ({ measures }: Measured): boolean => measures['awaitsProof'] === 1;

/** The pod has time left in its room, so even an approved restart waits. */
export const mayLevelOff = ({ measures }: Measured): boolean => measures['mayLevelOff'] === 1;

/** The resident memory has passed the original limit. */
export const hasPassedLimit = ({ measures }: Measured): boolean => measures['passedLimit'] === 1;

/** Advice for memory that may be page cache. */
export const RESIDENT_METRICS =
  'To tell, Homeostat needs container.memory.rss, and for shared memory a Prometheus with container_memory_cache, container_memory_total_active_file_bytes and container_memory_total_inactive_file_bytes';
