// SPDX-License-Identifier: Apache-2.0

/** Kubernetes records times in whole seconds, so a comparison with the time of a change allows for this much. */
export const ROUNDING_MS = 1_000;
