// SPDX-License-Identifier: Apache-2.0
/** What the model API server answers. */
import type { ApiReply, ApiRequest } from '../../base/domain/cluster.ts';

/** An answer: the model is never silent. */
export type Answer = Extract<ApiReply, { kind: 'ok' }> | Refusal;

/** The answer to what was not done. */
export type Refusal = Extract<ApiReply, { kind: 'refused' }>;

/** As over the wire: what JSON does not carry is lost. */
export const clone = <T>(value: T): T =>
  value === undefined ? value : (JSON.parse(JSON.stringify(value)) as T);

/** Did it. */
export const ok = (status: number, body: unknown): Answer => ({
  kind: 'ok',
  status,
  body: clone(body),
});

/** Did not do it. */
export const refuse = (
  status: number,
  reason: string,
  message: string,
  retryAfterMs: number | null = null,
): Refusal => ({ kind: 'refused', status, reason, message, retryAfterMs });

/** There is no such object. */
export const notFound = (request: Pick<ApiRequest, 'resource' | 'name'>): Answer =>
  refuse(404, 'NotFound', `${request.resource} "${request.name}" not found`);
