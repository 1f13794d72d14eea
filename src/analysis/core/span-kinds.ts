// SPDX-License-Identifier: Apache-2.0
/** What the kind of a span says of its place in a call. */
import { SPAN_KIND } from '../../base/domain/telemetry.ts';

/** True for the end that calls or sends. */
export const isCaller = (kind: number): boolean =>
  kind === SPAN_KIND.client || kind === SPAN_KIND.producer;

/** True for the end that is called or takes. */
export const isCallee = (kind: number): boolean =>
  kind === SPAN_KIND.server || kind === SPAN_KIND.consumer;

/** True for spans that may stand between two client spans without being calls themselves. */
export const isTransparent = (kind: number): boolean =>
  kind === SPAN_KIND.internal || kind === SPAN_KIND.unspecified;
