// SPDX-License-Identifier: Apache-2.0

/** Why a sample did not enter a window: a label value of the drop counter. */
export const DROP_REASONS = [
  /** Not a number of bytes, or no usable timestamp. */
  'invalid',
  /** The resource names no pod. */
  'no_identity',
  /** It names a pod that the API server does not have. */
  'unknown_pod',
  /** It names the uid of one pod and the name or namespace of another. */
  'identity_conflict',
  /** The sender is not authorized for that namespace. */
  'not_entitled',
  /** The pod has no container of that name. */
  'unknown_container',
  /** It names no container, and the pod has several. */
  'ambiguous_container',
  /** No policy selects the container. */
  'unselected',
  /** From before the pod, or the running container, existed. */
  'before_start',
  /** Ahead of our clock by more than the tolerance. */
  'future',
  /** Too old to be inserted. */
  'late',
  /** The series already has this value at this time. */
  'duplicate',
  /** This series has another value at this time; the first one stays. */
  'contradiction',
  /** Another sender reports this gauge of the container, and is still active. */
  'rival',
  /** Above the limit on samples per second of one container. */
  'rate',
  /** The number of containers with windows is at its limit. */
  'capacity',
  /** The object has reached its limit on series. */
  'cardinality',
  /** The memory for windows is at its limit. */
  'memory',
] as const;

export type DropReason = (typeof DROP_REASONS)[number];

/** A missing reason counts 0. */
export type DropCounts = Partial<Record<DropReason, number>>;

/**
 * The reasons that a sender can fix, and that are therefore reported to it. An unselected pod is not its fault, and a
 * duplicate is a normal retry. Responses must not reveal which pods exist: an unauthorized sender gets the same one for
 * every name in a namespace, and uids cannot be guessed.
 */
const REPORTED: Partial<Record<DropReason, string>> = {
  not_entitled: 'from a namespace that this sender is not authorized for',
  invalid: 'not a finite, non-negative value at a time after 1970',
  future: 'ahead of the clock',
  late: 'too late',
  contradiction: 'another value at the same time',
  rate: 'above the rate limit of one container',
  capacity: 'the limit on containers is reached',
  cardinality: 'above the series limit of one object',
  memory: 'no memory for another series',
};

export const addDrops = (total: DropCounts, more: DropCounts): void => {
  for (const reason of DROP_REASONS) {
    const count = more[reason];
    if (count !== undefined) total[reason] = (total[reason] ?? 0) + count;
  }
};

/** Returns the count and message for a partial success response; 0 and empty if there is nothing to report. */
export const reportToSender = (
  dropped: DropCounts,
): { readonly rejected: number; readonly message: string } => {
  const parts: string[] = [];
  let rejected = 0;
  for (const reason of DROP_REASONS) {
    const text = REPORTED[reason];
    const count = dropped[reason] ?? 0;
    if (text === undefined || count === 0) continue;
    rejected += count;
    parts.push(`${count} ${text}`);
  }
  return { rejected, message: parts.join(', ') };
};
