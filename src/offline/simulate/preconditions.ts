// SPDX-License-Identifier: Apache-2.0

/** What a request demands of the object that it changes; what is left out is not asked. */
export interface Preconditions {
  readonly uid?: string;
  readonly resourceVersion?: string;
}

/** Tells whether an object is the one, and the version, that a request was made for. */
export const preconditionsHold = (
  { uid, resourceVersion }: Preconditions,
  { metadata }: { readonly metadata: Required<Preconditions> },
): boolean =>
  (uid === undefined || uid === metadata.uid) &&
  (resourceVersion === undefined || resourceVersion === metadata.resourceVersion);
