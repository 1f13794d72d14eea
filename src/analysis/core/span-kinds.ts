// SPDX-License-Identifier: Apache-2.0
import { SPAN_KIND } from '../../base/domain/telemetry/telemetry.ts';

export const isCaller = (kind: number): boolean =>
  kind === SPAN_KIND.client || kind === SPAN_KIND.producer;

export const isCallee = (kind: number): boolean =>
  kind === SPAN_KIND.server || kind === SPAN_KIND.consumer;

/** Whether such a span may lie between two client spans without being a call itself. */
export const isTransparent = (kind: number): boolean =>
  kind === SPAN_KIND.internal || kind === SPAN_KIND.unspecified;
