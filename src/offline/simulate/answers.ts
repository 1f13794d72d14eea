// SPDX-License-Identifier: Apache-2.0
/** What the model API server answers. */
import type { ApiReply, ApiRequest } from '../../base/domain/cluster/cluster.ts';

/** An answer: the model is never silent. */
export type Answer = Extract<ApiReply, { kind: 'ok' }> | Refusal;

/** The answer to what was not done. */
export type Refusal = Extract<ApiReply, { kind: 'refused' }>;

const throughText = (value: unknown): unknown => {
  const text = JSON.stringify(value);
  return text === undefined ? undefined : JSON.parse(text);
};

const copyOf = (value: unknown): unknown => {
  if (typeof value === 'string' || typeof value === 'boolean') return value;
  if (value === null || value === undefined) return value;
  // Adding 0 turns -0 into 0.
  if (typeof value === 'number') return Number.isFinite(value) ? value + 0 : null;
  if (Array.isArray(value)) return [...value].map((item) => copyOf(item) ?? null);
  return Object.getPrototypeOf(value) === Object.prototype
    ? copyOfFields(value as Record<string, unknown>)
    : throughText(value);
};

const copyOfFields = (fields: Readonly<Record<string, unknown>>): unknown => {
  const copy: Record<string, unknown> = {};
  for (const key in fields) {
    if (key === '__proto__' || key === 'toJSON') return throughText(fields);
    const field = copyOf(fields[key]);
    if (field !== undefined) copy[key] = field;
  }
  return copy;
};

/** As over the wire: what JSON does not carry is lost. Plain data is copied directly, which is faster. */
export const clone = <T>(value: T): T => copyOf(value) as T;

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
